//! Reads a text file, and flags the cells that a spreadsheet would show differently, or whose
//! encoding is uncertain.

use std::io;

use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use encoding_rs::{EUC_KR, Encoding};

use crate::base::text::pattern::is_match;
use crate::spreadsheet::table::{Flaw, Sheet, delimited};

const SAMPLE_BYTES: usize = 64 << 10;
const TOP_ROWS: usize = 30;
/// With fewer syllables than this, the detector takes some Japanese and Chinese names for Korean.
const DETECTOR_NEEDS: usize = 8;
/// The syllables of Korean names and of everyday words.
const COMMON_SYLLABLES: &str = "\
    가각간갈감갑강개객거건걸검게겨격견결겸경계고곡곤골공과곽관광교구국군궁권귀규균그극근글금급기긴길김꽃나낙난날남내너네녀년념녕노농누눈뉴느는늘능니님\
    다단달담답당대더덕데도독돈동두드득든들등디라락란람랑래량러레려력련렬렴령례로록론롬롱료룡루류륜률르른를름리린림립마만말망매맹머메면명모목몽무묵문물미민\
    바박반발밤방배백버번벌범법베변별병보복본봄봉부분불비빈빛사산살삼상새샘생서석선설섬섭성세소속손솔솜송쇠수숙순술숭스슬습승시식신실심\
    아안알암압애야약양어억언엄업에여역연열염엽영예오옥온올옹와완왕외요용우욱운울움웅원월위유육윤율융으은을음응의이익인일임입있\
    자작잔장재저적전절점접정제조족존종좌주죽준중즈증지직진질집차착찬참창채책처천철첨청체초총최추축춘출충취치친칠침카케코크키\
    타탁탄태택터테토통트특티파판패팽페편평포표푸품풍프피필하학한할함합항해행향허헌혁현혈협형혜호혼홍화확환활황회효후훈휘휴흠흥희";

pub(super) fn read(bytes: &[u8]) -> io::Result<Sheet> {
    let mut sheet = delimited::read(bytes)?;
    let is_guess = guess_of(bytes, &sheet);
    sheet.find_flaws(|text| {
        if !text.is_ascii() && is_guess(text) {
            Some(Flaw::GuessedEncoding)
        } else if text.starts_with('=') && is_match!(r"[A-Za-z]\(|[A-Z]\$?\d", text) {
            Some(Flaw::Uncalculated)
        } else {
            None
        }
    });
    Ok(sheet)
}

/// Returns a test for the texts of this file that may have been written in another encoding than
/// the one in which they were read.
fn guess_of(bytes: &[u8], sheet: &Sheet) -> fn(&str) -> bool {
    let is_unicode = Encoding::for_bom(bytes).is_some() || bytes.contains(&0);
    match str::from_utf8(bytes) {
        _ if is_unicode => |_| false,
        // `홍` in CP949 is `ȫ` in UTF-8. Longer sequences are not valid by accident.
        Ok(text) if text.chars().all(|c| c.len_utf8() < 3) => {
            |text| text.chars().all(|c| ('\u{c0}'..='\u{23f}').contains(&c))
        }
        Ok(_) => |_| false,
        // A line in UTF-8 may have been appended, in which `José` then reads `Jos챕`.
        Err(_) if is_korean(bytes, sheet) => |text| {
            is_match!("[A-Za-z][가-힣]|[가-힣][A-Za-z]", text)
                && str::from_utf8(&EUC_KR.encode(text).0).is_ok()
        },
        Err(_) => |_| true,
    }
}

/// Whether a file that was decoded as CP949 is really Korean. Chinese, Japanese and Cyrillic
/// encodings often decode as CP949 without an error, to meaningless Hangul.
fn is_korean(bytes: &[u8], sheet: &Sheet) -> bool {
    let mut top = sheet.rows().take(TOP_ROWS).flat_map(|row| row.cells);
    let has_korean_heading = top.any(|cell| {
        is_match!(
            "이름|성명|번호|전화|휴대|핸드폰|연락처|고객|환자|예약|수신",
            cell.text
        )
    });
    if has_korean_heading {
        return true;
    }

    let start = bytes
        .iter()
        .position(|byte| !byte.is_ascii())
        .unwrap_or(0)
        .saturating_sub(2);
    let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
    detector.feed(&bytes[start..bytes.len().min(start + SAMPLE_BYTES)], false);

    let syllables = sheet
        .rows()
        .flat_map(|row| row.cells)
        .flat_map(|cell| cell.text.chars())
        .filter(|c| !c.is_ascii());
    let first = Vec::from_iter(syllables.take(DETECTOR_NEEDS));
    let is_common = |c: &char| !('가'..='힣').contains(c) || COMMON_SYLLABLES.contains(*c);

    detector.guess(None, Utf8Detection::Deny) == EUC_KR
        && (first.len() == DETECTOR_NEEDS || first.iter().all(is_common))
}
