//! Recognises Korean and English column headings.

use crate::base::text::normalize;
use crate::base::text::pattern::captures;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Heading {
    Phone,
    /// Recipients that need not be phone numbers.
    Recipient,
    /// Ids and amounts, which resemble phone numbers only by accident.
    OtherNumber,
    Name,
    CountryCode,
}

impl Heading {
    pub(super) fn of(text: &str) -> Option<Self> {
        let text = comparable(text.split(['(', '[']).find(|part| !part.is_empty())?);
        if captures!(r"(전화|폰|연락처|모바일|phone|^(mobile|cell|tel|hp|msisdn))(번호|numbers?|no|s)?\d?$|수신(자|거부)?번호$", &text)
            .is_some()
        {
            Some(Self::Phone)
        } else if captures!(r"^(recipients?|to|email(address)?|수신자|이메일)$", &text).is_some() {
            Some(Self::Recipient)
        } else if captures!(r"(회원|차트|주문|환자|등록|계좌|사업자|우편)번호$|^(member|customer|user|store|order)?id$|^(amount|금액|사번)$", &text)
            .is_some()
        {
            Some(Self::OtherNumber)
} else if captures!(r"^((country|calling|dial)(code)?|국가(번호|코드)?)$", &text).is_some() { Some(Self::CountryCode)
        } else {
            captures!(r"^((full|first|last|customer)?name|이름|성명|성함|고객명|환자명|회원명)$", &text).map(|_| Self::Name)
        }
    }
}

/// A heading without case, spaces and punctuation.
pub(super) fn comparable(text: &str) -> String {
    normalize::for_parsing(text).to_lowercase().chars().filter(|c| c.is_alphanumeric()).collect()
}

/// Whether a row that starts with this cell is a comment, a rule or a total.
pub(super) fn is_annotation(text: &str) -> bool {
    captures!(r"(?i)^(#( |$)|//|※|[-=]{3}|(grand |sub)?total\b|합 ?계|총 ?계|소 ?계|총 ?\d)", text).is_some()
}
