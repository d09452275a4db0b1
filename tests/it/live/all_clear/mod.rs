//! Knowing less never sounds safer: a host with a fault gets no all-clear when one source is unreadable or silent.

mod health;
mod host;
mod start;
mod stop;

use test_support::random::Random;
use test_support::sweep;

use self::host::{Blindness, TestHost};

/// A fault, and the sources that show it. Each of them is blinded in turn, and then others by chance.
struct Fault {
    name: &'static str,
    cause: fn(&mut TestHost),
    shown_by: &'static [Blindness],
}

/// An all-clear, and the command that gives it.
struct AllClear {
    command: &'static str,
    label: &'static str,
    healthy_host: fn() -> TestHost,
}

impl AllClear {
    /// Requires the all-clear without a fault, and never with one of `faults`.
    fn check(&self, faults: &[Fault]) {
        let healthy = (self.healthy_host)().run(self.command).exits(0).out;
        assert!(healthy.starts_with(self.label), "{healthy}");
        for fault in faults {
            let seen = self.host_with(fault).run(self.command);
            assert!(seen.exit == 3 && !seen.out.contains(self.label), "{}: {seen:?}", fault.name);
            for blindness in fault.shown_by {
                self.assert_withheld(&self.host_with(fault), blindness, fault.name);
            }
        }
        for seed in sweep::seeds(0..300, 30) {
            let mut random = Random::new(seed);
            let fault = &faults[random.below(faults.len())];
            let host = self.host_with(fault);
            let sources = host.sources();
            let case = format!("seed {seed}, {}", fault.name);
            self.assert_withheld(&host, &sources[random.below(sources.len())], &case);
        }
    }

    fn host_with(&self, fault: &Fault) -> TestHost {
        let mut host = (self.healthy_host)();
        (fault.cause)(&mut host);
        host
    }

    fn assert_withheld(&self, host: &TestHost, blindness: &Blindness, case: &str) {
        let ran = host.run_blind(self.command, blindness);
        assert!((0..=3).contains(&ran.exit) && !ran.out.contains(self.label), "{case}, {blindness:?}: {ran:?}");
    }
}
