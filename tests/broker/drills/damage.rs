//! Damaged segments. Each damaged partition is a fault of its own.

use nix::sys::signal::Signal;

use super::faults::Damage::{DeletedInnerSegment, DeletedSegment, FlippedBit, LostBatches, LostTail, ZeroedRange};
use super::judge::Unavoidable;

drill!(flipped_bits, One, Loss, [dashboard_4_4_0], |scene| {
    scene.damage(FlippedBit, 6, "orders audit payments profiles archive");
    scene.unavoidable = Unavoidable::Nothing;
});

drill!(zeroed_ranges, One, Loss, [], |scene| {
    scene.damage(ZeroedRange, 6, "orders audit archive");
});

drill!(deleted_segments, One, Loss, [], |scene| {
    scene.damage(DeletedSegment, 6, "orders audit");
});

drill!(lost_tails, One, Loss, [], |scene| {
    scene.damage(LostTail, 6, "orders audit");
});

drill!(zeroed_transactions, One, Loss, [], |scene| {
    scene.damage(ZeroedRange, 3, "payments");
});

drill!(deleted_compacted_segments, One, Loss, [], |scene| {
    scene.damage(DeletedInnerSegment, 2, "profiles");
});

// No startup reads below the recovery point, so only consumers meet this damage.
drill!(old_flipped_bits, One, Outage, [], |scene| {
    scene.cluster.start();
    scene.cluster.node(1).stop(Signal::SIGTERM);
    scene.damage_old(FlippedBit, 4, "orders audit");
    scene.has_consumer_errors = true;
    scene.unavoidable = Unavoidable::Nothing;
});

// A commit without a leader epoch gives the consumer no way to notice that the log was cut and has grown again.
drill!(commit_beyond_lost_tail, One, Gap, [dashboard_4_4_0], |scene| {
    scene.cluster.start();
    let client = scene.cluster.client();
    client.run("commit legacy 100 without-epoch orders");
    scene.cluster.node(1).stop(Signal::SIGKILL);
    scene.damage(LostBatches, 2, "orders");
});

drill!(mixed_replicated, Three, Loss, [dashboard_4_4_0], |scene| {
    scene.crash();
    for damage in [FlippedBit, ZeroedRange, DeletedSegment] {
        scene.damage(damage, 1, "orders");
        scene.damage(damage, 1, "audit");
    }
});
