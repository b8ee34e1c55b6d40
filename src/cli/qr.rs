//! Draws a QR code with block characters, two modules per character.

use qrcodegen::{QrCode, QrCodeEcc};

/// The light margin that scanners need, in modules.
const QUIET_ZONE: i32 = 4;

/// The lines of a QR code, whose blocks are the light modules. Empty if the text is too long.
pub(super) fn lines(text: &str) -> Vec<String> {
    let Ok(code) = QrCode::encode_text(text, QrCodeEcc::Low) else {
        return Vec::new();
    };

    let positions = || -QUIET_ZONE..code.size() + QUIET_ZONE;
    let block = |x, y| match (code.get_module(x, y), code.get_module(x, y + 1)) {
        (false, false) => '█',
        (false, true) => '▀',
        (true, false) => '▄',
        (true, true) => ' ',
    };

    positions()
        .step_by(2)
        .map(|y| positions().map(|x| block(x, y)).collect())
        .collect()
}
