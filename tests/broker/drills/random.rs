//! Several faults that the seed chooses, after which the clients must work. `.ci/full random` runs many seeds.

drill!(@tests only_broker, One, Loss, [commands_4_4_0, commands_3_9_1], |scene| scene.damage_only_broker_at_random());

drill!(@tests one_of_three, Three, Loss, [commands_4_4_0, commands_3_9_1], |scene| scene.damage_a_replica_at_random());
