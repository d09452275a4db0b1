//! The settings of the sample configurations in Kafka's releases.

use krescue::testing::settings::ConfigCheck;
use test_support::shipped::shipped;

#[test]
fn no_sample_configuration_of_any_release_has_an_issue() {
    let releases = [(2, 8..=8), (3, 0..=9), (4, 0..=4)].into_iter();
    for (major, minor) in releases.flat_map(|(major, minors)| minors.map(move |minor| (major, minor))) {
        let version = format!("{major}.{minor}.0").parse().unwrap();
        for (file, settings) in shipped(major, minor) {
            let issues = ConfigCheck::new(settings.as_bytes(), Vec::new()).issues(version);
            assert_eq!(issues, [], "{file} of {version}");
        }
    }
}
