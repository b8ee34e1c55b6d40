//! Keeps a message from being queued again with an outdated text. It is rendered with the running
//! agent's settings, which may be older than the settings file.

use std::cell::OnceCell;

use crate::base::text::remark::{Remark, remark};
use crate::config::Settings;
use crate::ingest::render;
use crate::model::content::Template;
use crate::model::lifecycle::Status;
use crate::store::inbox::Record;

#[derive(Default)]
pub(super) struct EditCheck {
    /// The settings file, loaded once per command. `None` inside if it cannot be loaded.
    on_disk: OnceCell<Option<Settings>>,
}

impl EditCheck {
    /// Fails if the message would get another text after a reload.
    pub(super) fn allows(&self, record: &Record, running: &Settings) -> Result<(), Remark> {
        let input = &record.message;
        if record.status == Status::Pending || !render::is_neutral(running, input) {
            return Ok(());
        }

        let on_disk = self
            .on_disk
            .get_or_init(|| Settings::load(&running.file_as_named).ok());
        match on_disk {
            Some(same) if same.text.as_str() == running.text.as_str() => Ok(()),
            Some(edited)
                if render::render(edited, input).ok() != render::render(running, input).ok() =>
            {
                Err(remark!(
                    "NEEDS_RELOAD",
                    "the settings file has changed, and the running agent would still send the old text. Run `onceward reload` first",
                    "바뀐 문구가 아직 적용되지 않아 보내지 않았습니다. 서버 담당자에게 알려 주세요"
                ))
            }
            None if Template::named_in(&input.payload, &running.templates).is_some() => {
                Err(remark!(
                    "SETTINGS_INVALID",
                    "the settings file no longer loads, so its template may be out of date. See `onceward check`",
                    "서버의 설정 파일에 오류가 있어 보내지 않았습니다. 서버 담당자에게 알려 주세요"
                ))
            }
            _ => Ok(()),
        }
    }
}
