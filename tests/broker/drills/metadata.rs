//! A damaged or lost metadata log.

use super::judge::Unavoidable;

drill!(damaged, One, Outage, [], |scene| {
    scene.damage_metadata();
    scene.unavoidable = Unavoidable::Nothing;
});

drill!(lost, One, Outage, [dashboard_4_4_0], |scene| {
    scene.lose_metadata();
    scene.unavoidable = Unavoidable::Nothing;
});

drill!(damaged_and_lost_on_brokers, Three, Nothing, [], |scene| {
    scene.damage_metadata();
    scene.victim = 3;
    scene.lose_metadata();
    scene.unavoidable = Unavoidable::Nothing;
});
