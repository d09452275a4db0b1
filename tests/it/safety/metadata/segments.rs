//! Damaged segments on a node that is the only voter.

use test_support::metadata_log::{EPOCH, MAGIC, PAYLOAD, batch, segment};

use super::node::Node;

const DAMAGED: &str = "metadata_damaged";

#[test]
fn an_undamaged_log_is_safe() {
    let node = Node::only_voter();
    node.assert_safe();
}

#[test]
fn a_torn_last_batch_is_safe() {
    let node = Node::only_voter();
    node.log.truncate(&segment(347), 350);
    node.assert_safe();
}

#[test]
fn half_a_batch_after_the_last_one_is_safe() {
    let node = Node::only_voter();
    node.log.edit(&segment(347), |bytes| {
        bytes.extend(&batch(352, 3, &[1; 40])[..65]);
    });
    node.assert_safe();
}

#[test]
fn a_torn_tail_that_held_a_topic_is_the_cause_of_its_stray_partition() {
    let node = Node::only_voter();
    node.log.remove_segments(347..);
    node.log.truncate(&segment(336), 500);
    node.finding().is(DAMAGED, "loss").at(&segment(336), 432, 342).says("1 partition dir to -stray: last-0.");
}

#[test]
fn zeros_after_the_last_batch_are_a_warning() {
    let node = Node::only_voter();
    node.log.edit(&segment(347), |bytes| bytes.extend([0; 4096]));
    node.finding().is(DAMAGED, "warning").at(&segment(347), 360, 352);
}

#[test]
fn a_flipped_bit_below_the_snapshot_loses_every_newer_topic() {
    let node = Node::only_voter();
    node.log.flip(&segment(35), PAYLOAD, 0x10);
    let found = node.finding();
    found
        .is(DAMAGED, "loss")
        .at(&segment(35), 0, 35)
        .says("3 partition dirs to -stray: last-0, late-0, late-1.")
        .says("delete 13 later segments")
        .advises("segments before 00000000000000000165.log");
    assert_eq!(found.0["at_boot"], "marks_stray");
}

#[test]
fn removing_the_covered_segments_repairs_a_flipped_bit_below_the_snapshot() {
    let node = Node::only_voter();
    node.log.flip(&segment(35), PAYLOAD, 0x10);
    node.log.remove_segments(..165);
    node.log.remove_snapshots_below(193);
    node.assert_safe();
}

#[test]
fn damage_before_the_snapshot_offset_in_its_segment_names_the_bytes_to_keep() {
    let node = Node::only_voter();
    node.log.flip(&segment(165), 144 + PAYLOAD, 1);
    node.finding()
        .is(DAMAGED, "loss")
        .at(&segment(165), 144, 167)
        .advises("tail -c +1861 00000000000000000165.log > 00000000000000000193.log");
}

#[test]
fn damage_on_both_sides_of_the_snapshot_cannot_be_repaired_by_removing_segments() {
    let node = Node::only_voter();
    node.log.flip(&segment(35), PAYLOAD, 1);
    node.log.flip(&segment(323), 72 + PAYLOAD, 1);
    node.finding().is(DAMAGED, "loss").in_file(&segment(35)).advises("Stop all broker-only nodes");
}

#[test]
fn a_flipped_bit_below_the_snapshot_loses_nothing_if_only_no_ops_follow_the_snapshot() {
    // A broker's partitions would show that the removed segments are missing.
    let node = Node::controller_only();
    node.log.remove_segments(204..);
    node.log.flip(&segment(35), PAYLOAD, 1);
    node.finding().is(DAMAGED, "warning").at(&segment(35), 0, 35);
}

#[test]
fn a_flipped_bit_above_the_snapshot_loses_the_later_topics() {
    let node = Node::only_voter();
    node.log.flip(&segment(336), PAYLOAD, 1);
    node.finding()
        .is(DAMAGED, "loss")
        .at(&segment(336), 0, 336)
        .says("the creation of last.")
        .says("1 partition dir to -stray: last-0.")
        .advises("Stop all broker-only nodes");
}

#[test]
fn a_flipped_bit_in_a_log_without_snapshots_loses_the_later_topics() {
    let node = Node::only_voter();
    node.log.remove_snapshots_below(i64::MAX);
    node.log.flip(&segment(315), PAYLOAD, 1);
    node.finding()
        .is(DAMAGED, "loss")
        .at(&segment(315), 0, 315)
        .says("3 partition dirs to -stray: last-0, late-0, late-1.");
}

#[test]
fn a_flipped_bit_among_the_final_no_ops_loses_nothing() {
    let node = Node::only_voter();
    node.log.flip(&segment(347), 72 + PAYLOAD, 1);
    node.finding().is(DAMAGED, "warning").at(&segment(347), 72, 348);
}

#[test]
fn a_corrupt_last_batch_that_is_not_a_no_op_is_a_loss() {
    let node = Node::only_voter();
    node.log.append(&test_support::metadata_log::topic("new", 0));
    node.log.flip(&segment(347), 360 + PAYLOAD, 1);
    node.finding().is(DAMAGED, "loss").at(&segment(347), 360, 352);
}

#[test]
fn a_segment_missing_below_the_snapshot_is_safe() {
    let node = Node::only_voter();
    node.log.remove_segments(78..=78);
    node.assert_safe();
}

#[test]
fn a_segment_missing_above_the_snapshot_loses_its_topics() {
    let node = Node::only_voter();
    node.log.remove_segments(323..=323);
    node.finding()
        .is(DAMAGED, "loss")
        .at(&segment(336), 0, 323)
        .says("Offsets 323 to 335")
        .says("2 partition dirs to -stray: late-0, late-1.");
}

#[test]
fn a_batch_missing_inside_a_segment_is_a_gap() {
    let node = Node::only_voter();
    node.log.edit(&segment(323), |bytes| drop(bytes.drain(385..546)));
    node.finding().is(DAMAGED, "loss").at(&segment(323), 385, 328).says("Offsets 328 to 329");
}

#[test]
fn a_gap_that_later_records_depend_on_stops_the_startup() {
    let node = Node::only_voter();
    node.log.edit(&segment(323), |bytes| drop(bytes.drain(72..313)));
    node.finding().stops_startup(DAMAGED).at(&segment(323), 72, 324);
}

#[test]
fn an_empty_last_segment_after_a_gap_stops_the_startup() {
    let node = Node::only_voter();
    node.log.write(&segment(400), []);
    node.finding().stops_startup(DAMAGED).at(&segment(400), 0, 352);
}

#[test]
fn an_empty_last_segment_at_the_log_end_is_safe() {
    let node = Node::only_voter();
    node.log.write(&segment(352), []);
    node.assert_safe();
}

#[test]
fn removed_last_segments_are_the_cause_of_their_stray_partitions() {
    let node = Node::only_voter();
    node.log.remove(&segment(336));
    node.log.remove(&segment(347));
    node.finding().is(DAMAGED, "loss").says("ends at offset 336").says("last-0");
}

#[test]
fn a_length_beyond_the_end_of_the_file_is_not_taken_for_a_torn_tail() {
    let node = Node::only_voter();
    node.log.flip(&segment(336), 9, 1);
    node.finding().is(DAMAGED, "loss").at(&segment(336), 0, 336).says("wrong length field");
}

#[test]
fn a_wrong_length_of_the_last_batch_is_not_taken_for_a_torn_tail() {
    let node = Node::only_voter();
    node.log.append(&test_support::metadata_log::topic("new", 0));
    node.log.flip(&segment(347), 360 + 9, 1);
    node.finding().is(DAMAGED, "loss").at(&segment(347), 360, 352).says("wrong length field");
}

#[test]
fn an_older_magic_truncates_the_log() {
    let node = Node::only_voter();
    node.log.flip(&segment(78), MAGIC, 2);
    node.finding()
        .is(DAMAGED, "loss")
        .at(&segment(78), 0, 78)
        .says("magic 0")
        .says("3 partition dirs to -stray: last-0, late-0, late-1.");
}

#[test]
fn a_newer_magic_above_the_snapshot_stops_the_startup() {
    let node = Node::only_voter();
    node.log.flip(&segment(315), MAGIC, 1);
    node.finding().stops_startup(DAMAGED).at(&segment(315), 0, 315).says("magic 3");
}

#[test]
fn a_newer_magic_below_the_snapshot_is_a_warning() {
    let node = Node::only_voter();
    node.log.flip(&segment(78), MAGIC, 1);
    node.finding().is(DAMAGED, "warning").at(&segment(78), 0, 78);
}

#[test]
fn a_wrong_base_offset_above_the_snapshot_stops_the_startup() {
    let node = Node::only_voter();
    node.log.flip(&segment(323), 72 + 6, 4);
    node.finding().stops_startup(DAMAGED).at(&segment(323), 72, 324).says("says 1348");
}

#[test]
fn a_wrong_base_offset_in_a_covered_segment_is_a_warning() {
    let node = Node::only_voter();
    node.log.flip(&segment(78), 72 + 6, 4);
    node.finding().is(DAMAGED, "warning").at(&segment(78), 72, 79);
}

#[test]
fn a_base_offset_outside_its_segment_stops_the_startup_even_below_the_snapshot() {
    let node = Node::only_voter();
    node.log.flip(&segment(78), 72 + 2, 1);
    node.finding().stops_startup(DAMAGED).at(&segment(78), 72, 79).advises("segments before 00000000000000000165.log");
}

#[test]
fn a_raised_leader_epoch_is_a_warning_on_the_only_voter() {
    let node = Node::only_voter();
    node.log.flip(&segment(323), 72 + EPOCH + 2, 1);
    node.finding().is(DAMAGED, "warning").at(&segment(323), 72, 324).says("leader epoch 259");
}

#[test]
fn a_lowered_leader_epoch_does_not_make_its_topic_look_stray() {
    let node = Node::only_voter();
    node.log.flip(&segment(323), 72 + EPOCH + 3, 2);
    node.finding().is(DAMAGED, "warning").at(&segment(323), 72, 324).says("leader epoch 1 ");
}
