//! Several kinds of faults together.

use super::faults::Damage::{DeletedSegment, FlippedBit, LostTail, ZeroedRange};

// This is the smoke drill of `.ci/run`.
drill!(each_damage, One, Loss, [dashboard_4_4_0], |scene| {
    for damage in [FlippedBit, ZeroedRange, DeletedSegment, LostTail] {
        scene.damage(damage, 1, "orders audit");
    }
});

drill!(power_cut_and_zeroed_ranges, One, Loss, [], |scene| {
    scene.use_one_volume(1);
    scene.cluster.start();
    scene.load("audit");
    scene.cut_power(&[1]);
    scene.damage(ZeroedRange, 3, "orders");
});

drill!(lost_metadata_and_flipped_bits, One, Outage, [], |scene| {
    scene.lose_metadata();
    scene.damage(FlippedBit, 3, "orders audit");
});
