//! Settings and secret files.

use onceward::internal::config::{Secret, Settings};

use super::{expect, fixture, utf16};
use crate::support::World;

#[test]
fn a_secret_is_the_same_in_any_encoding() {
    let world = World::new();
    let read = |bytes: Vec<u8>| {
        std::fs::write(world.path("password"), bytes).unwrap();
        Secret::read(&format!("file:{}", world.path("password").display()))
    };
    for bytes in [
        std::fs::read(fixture("secret-bom.txt")).unwrap(),
        utf16("practice\r\n"),
        b"\npractice\n  \n".to_vec(),
    ] {
        assert_eq!(read(bytes).unwrap().reveal(), "practice");
    }
    assert!(read(vec![b'x'; 5 << 20]).unwrap_err().contains("too large"));
}

#[test]
fn settings_are_the_same_in_any_encoding() {
    let world = World::with("# 강남점 설정\nbody = '{\"store\": \"강남점\"}'");
    let path = world.path("onceward.toml");
    let (text, expected) = (
        std::fs::read_to_string(&path).unwrap(),
        Settings::load(&path).unwrap(),
    );
    for bytes in [
        utf16(&text),
        encoding_rs::EUC_KR.encode(&text).0.into_owned(),
        text.replace('\n', "\r").into_bytes(),
    ] {
        std::fs::write(&path, bytes).unwrap();
        assert_eq!(Settings::load(&path).unwrap(), expected);
    }
}

#[test]
fn one_settings_error_does_not_hide_another() {
    let world = World::new();
    world.configure(
        "timeout = 15s\nrate = 'fast'\n[[destination]]\ntype = 'smtp'\nname = 'B'\n[alert]\ncommand = [1, 2]",
    );
    let parts = [
        "not valid TOML",
        "].rate",
        "].type",
        "].name",
        "is 1,",
        "is 2,",
    ];
    assert!(
        !expect(&world, &["check"], 78, &parts)
            .error
            .contains("].timeout")
    );
}
