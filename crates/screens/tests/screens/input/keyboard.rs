//! Key bindings on keyboards with other scripts.

use crate::SMALL;
use epaxos_screens::command::ids::Screen;
use epaxos_screens::model::effect::UiEffect;
use epaxos_testkit::monitor::viewer::Viewer;

use epaxos_testkit::monitor::user::User;

#[test]
fn key_bindings_work_on_every_keyboard_layout() {
    let screen = |keys: &str| {
        let mut user = User::conflict((120, 40));
        user.press(keys);
        user.text()
    };
    let zoomed = screen("f");
    assert_ne!(zoomed, screen("F1 Esc"), "f has no effect");
    for f in ["а", "φ", "כ", "ب", "ㄹ", "ｆ"] {
        assert_eq!(screen(f), zoomed, "{f}");
    }
    assert_eq!(screen("Ж"), screen(":"));
    let mut user = User::conflict((120, 40));
    user.press("й");
    assert!(matches!(user.effects[..], [UiEffect::Quit]), "{:?}", user.effects);
    user.effects.clear();
    user.press("5");
    user.press("C-д");
    assert_eq!(user.shown(), Screen::Store);
    assert!(matches!(user.effects[..], [UiEffect::Redraw]), "{:?}", user.effects);
}

#[test]
fn text_at_the_prompt_keeps_its_letters() {
    let mut user = User::new((120, 40));
    user.press("Ж");
    user.type_in("put ключ й");
    assert_eq!(user.app.prompt().text(), "put ключ й");
    assert!(user.effects.is_empty());
}

#[test]
fn an_unknown_keyboard_layout_is_explained_once() {
    let mut user = User::new((120, 40));
    user.press("é");
    assert!(!user.text().contains("Latin letters"));
    user.press("ส");
    assert!(user.text().contains("switch the keyboard to Latin letters"), "{}", user.text());
    user.clear_message();
    user.press("ส");
    assert!(!user.text().contains("Latin letters"));
    // Some terminals report the Latin letter of a key.
    user.app.settings_mut().keyboard.learn('ส', 'q');
    user.press("ส");
    assert!(matches!(user.effects[..], [UiEffect::Quit]), "{:?}", user.effects);
}

#[test]
fn shortcuts_edit_the_line_on_a_russian_keyboard() {
    let mut viewer = Viewer::new(5, SMALL, &[]);
    viewer.press("g e t Space ф Space x C-ц A-и y");
    assert_eq!(viewer.user.app.prompt().text(), "get yф ");
    viewer.press("C-с");
    assert!(viewer.user.app.prompt().text().is_empty() && viewer.user.effects.is_empty());
}
