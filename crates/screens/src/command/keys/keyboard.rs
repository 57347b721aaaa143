//! Support for keyboards of other scripts, such as Cyrillic.
//!
//! The bindings use the characters of an English keyboard. On a keyboard of another script, the
//! same keys send other characters. Terminals with kitty's keyboard protocol also report the
//! corresponding English character. For other terminals, this module has a table of common layouts.

use std::collections::BTreeMap;

/// Maps the characters of other scripts to the keys of an English keyboard.
#[derive(Clone, Debug, Default)]
pub struct Keyboard {
    /// The language of the preferred layout. Some layouts have the same character on different
    /// keys.
    language: String,
    /// The characters and the corresponding English ones that the terminal has reported.
    reported: BTreeMap<char, char>,
    /// Whether the monitor has already explained that a typed character corresponds to no key.
    pub explained: bool,
}

impl Keyboard {
    /// Creates a keyboard for a locale, in the format of `LANG`.
    pub fn of_locale(locale: &str) -> Self {
        let language = locale.chars().take_while(char::is_ascii_alphabetic).collect();
        Self { language, ..Self::default() }
    }

    /// Records a character and the corresponding English one, as the terminal reports them.
    pub fn learn(&mut self, typed: char, english: char) {
        if !typed.is_ascii() && english.is_ascii_graphic() {
            self.reported.insert(typed, english);
        }
    }

    /// Returns the character that the same key types on an English keyboard, if it is known.
    pub(crate) fn english(&self, typed: char) -> Option<char> {
        if typed.is_ascii() {
            return None;
        }
        if let Some(english) = self.reported.get(&typed) {
            return Some(*english);
        }
        match typed {
            // Full-width characters, which Chinese and Japanese input methods send.
            '！'..='～' => char::from_u32(u32::from(typed) - 0xFEE0),
            '\u{3000}' => Some(' '),
            _ if !typed.is_alphanumeric() => None,
            _ => {
                let own = LAYOUTS.iter().filter(|layout| layout.0 == self.language);
                own.chain(LAYOUTS).find_map(|(_, plain, shifted)| {
                    find(plain, PLAIN, typed).or_else(|| find(shifted, SHIFTED, typed))
                })
            }
        }
    }
}

/// Returns the character of `english` at the position that `typed` has in `row`.
fn find(row: &str, english: &str, typed: char) -> Option<char> {
    english.chars().nth(row.chars().position(|c| c == typed)?)
}

/// The characters of an English keyboard from left to right, row by row.
const PLAIN: &str = r"`1234567890-=qwertyuiop[]\asdfghjkl;'zxcvbnm,./";

/// The same with Shift.
const SHIFTED: &str = r#"~!@#$%^&*()_+QWERTYUIOP{}|ASDFGHJKL:"ZXCVBNM<>?"#;

/// Languages with the characters of the same keys, without and with Shift. A space stands for a
/// character that is identical to the English one, or that combines with another character. Source:
/// the keyboard layouts of X.Org.
#[rustfmt::skip]
const LAYOUTS: &[(&str, &str, &str)] = &[
    ("ru", "ё            йцукенгшщзхъ фывапролджэячсмитьбю", "Ё  №         ЙЦУКЕНГШЩЗХЪ ФЫВАПРОЛДЖЭЯЧСМИТЬБЮ"),
    ("uk", "             йцукенгшщзхїґфівапролджєячсмитьбю", "ʼ  №         ЙЦУКЕНГШЩЗХЇҐФІВАПРОЛДЖЄЯЧСМИТЬБЮ"),
    ("be", "ё            йцукенгшўзх  фывапролджэячсмітьбю", "Ё  №         ЙЦУКЕНГШЎЗХ  ФЫВАПРОЛДЖЭЯЧСМІТЬБЮ"),
    ("bg", "              уеишщксдзц „ьяаожгтнвмчюйъэфхпрлб", "         –№ €ыУЕИШЩКСДЗЦ§“ѝЯАОЖГТНВМЧЮЙЪЭФХПРЛБ"),
    ("sr", "             љњертзуиопшђжасдфгхјклчћжџцвбнм", "             ЉЊЕРТЗУИОПШЂЖАСДФГХЈКЛЧЋЖЏЦВБНМ"),
    ("mk", "             љњертѕуиопшѓжасдфгхјклчќзџцвбнм", "  „“         ЉЊЕРТЅУИОПШЃЖАСДФГХЈКЛЧЌЗЏЦВБНМ"),
    ("el", "              ςερτυθιοπ   ασδφγηξκλ  ζχψωβνμ", "               ΕΡΤΥΘΙΟΠ   ΑΣΔΦΓΗΞΚΛ  ΖΧΨΩΒΝΜ"),
    ("he", "               קראטוןםפ   שדגכעיחלךף זסבהנמצתץ", ""),
    ("ar", "ذ            ضصثقفغعهخحجد شسيبلاتنمكطئءؤرﻻىةوزظ", "                 ﻹإ ÷×؛  …    ﻷأـ،       ﻵآ   ؟"),
    ("fa", " ۱۲۳۴۵۶۷۸۹۰  ضصثقفغع خحجچ شسیبلاتنمکگظطزرذدپو", "÷ ٬٫﷼٪×،   ـ              ؤئيإأآة»« ؛ك ژ   ء  ؟"),
    ("ka", "             ქწერტყუიოპ   ასდფგჰჯკლ  ზხცვბნმ", "              ჭ ღთ         შ    ჟ    ძ ჩ"),
    ("hy", "՝ֆձ֊ ։՞․՛ օէղճփբսմուկըթծց»ջվգեանիտհպրժդչյզլքխշռ", "՜ՖՁ— … և՚ ՕԷՂՃՓԲՍՄՈՒԿԸԹԾՑ«ՋՎԳԵԱՆԻՏՀՊՐԺԴՉՅԶԼՔԽՇՌ"),
    ("ko", "             ㅂㅈㄷㄱㅅㅛㅕㅑㅐㅔ   ㅁㄴㅇㄹㅎㅗㅓㅏㅣ  ㅋㅌㅊㅍㅠㅜㅡ", "             ㅃㅉㄸㄲㅆ   ㅒㅖ"),
];

#[cfg(test)]
mod tests {
    use super::*;

    fn english(keyboard: &Keyboard, text: &str) -> String {
        text.chars().map(|c| keyboard.english(c).unwrap_or('_')).collect()
    }

    #[test]
    fn characters_of_other_scripts_map_to_english_keys() {
        let keyboard = Keyboard::default();
        for (typed, expected) in [
            ("йцукен фывап ЖЗ", "qwerty_asdfg_:P"),
            ("ςερτυ ασδφγ ΞΚ", "werty_asdfg_JK"),
            ("שדגכע זסבה", "asdfg_zxcv"),
            ("ضصثق شسيب", "qwer_asdf"),
            ("ㅂㅈㄷㄱ ㅃ", "qwer_Q"),
            ("ｑ：？　", "q:? "),
            ("abc ñ漢", "______"),
        ] {
            assert_eq!(english(&keyboard, typed), expected, "{typed}");
        }
    }

    #[test]
    fn the_locale_and_the_reports_of_the_terminal_take_precedence() {
        assert_eq!(english(&Keyboard::default(), "у"), "e");
        let mut keyboard = Keyboard::of_locale("bg_BG.UTF-8");
        assert_eq!(english(&keyboard, "у"), "w");
        keyboard.learn('у', 'u');
        assert_eq!(english(&keyboard, "у"), "u");
    }

    #[test]
    fn no_layout_has_more_keys_than_the_english_one() {
        for (language, plain, shifted) in LAYOUTS {
            let keys = PLAIN.chars().count();
            assert!(plain.chars().count() <= keys, "{language}");
            assert!(shifted.chars().count() <= keys, "{language}");
        }
        assert_eq!(PLAIN.len(), SHIFTED.len());
    }
}
