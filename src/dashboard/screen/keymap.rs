//! The key bindings and their descriptions for the help.

use crossterm::event::KeyCode::{self, BackTab, Char, Down, End, Enter, Esc, Home, PageDown, PageUp, Tab, Up};
use crossterm::event::{KeyEvent, KeyModifiers};
use tui_input::InputRequest;

use crate::dashboard::action::{Action, FormKind, Operation, PaneId};
use crate::dashboard::forms::service::state::{START_KEY, STOP_KEY};
use crate::dashboard::kit::FOLD_KEY;
use crate::dashboard::verdict::reporting::VERDICT_KEY;
use crate::present::deleted::SAVE_KEY;
use crate::present::service::ServiceAction;
use crate::terms::broker_login::LOGIN_KEY;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum KeyEffect {
    Act(Action),
    MoveByPages(isize),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Binding {
    pub keys: &'static [KeyCode],
    /// The keys as the help shows them, such as `j ↓`.
    pub label: &'static str,
    pub help: &'static str,
    pub effect: KeyEffect,
}

pub(crate) const fn binding(
    keys: &'static [KeyCode],
    label: &'static str,
    help: &'static str,
    effect: KeyEffect,
) -> Binding {
    Binding { keys, label, help, effect }
}

pub(crate) const fn act(action: Action) -> KeyEffect {
    KeyEffect::Act(action)
}

pub(crate) static MOVE_KEYS: [Binding; 6] = [
    binding(&[Char('j'), Down], "j ↓", "Next row", act(Action::MoveBy(1))),
    binding(&[Char('k'), Up], "k ↑", "Previous row", act(Action::MoveBy(-1))),
    binding(&[PageDown], "PgDn", "Next page", KeyEffect::MoveByPages(1)),
    binding(&[PageUp], "PgUp", "Previous page", KeyEffect::MoveByPages(-1)),
    binding(&[Char('g'), Home], "g Home", "First row", act(Action::MoveToFirst)),
    binding(&[Char('G'), End], "G End", "Last row", act(Action::MoveToLast)),
];

/// Keys that mean the same on every pane, in the order of the help.
pub(crate) static GLOBAL_KEYS: [Binding; 26] = [
    binding(&[Enter], "Enter → l", "Go one level down", act(Action::Enter)),
    binding(&[Char('d')], "d", "Show the details of the selected row", act(Action::Letter('d'))),
    binding(&[Char(VERDICT_KEY)], "D", "Show the whole verdict", act(Action::ShowVerdict)),
    binding(&[Char('V')], "V", "Show the records of the selected row", act(Action::ShowRecords)),
    binding(&[Char(LOGIN_KEY)], "L", "Connect as the broker does to its peers", act(Action::UseBrokerLogin)),
    binding(&[Char('M')], "M", "Turn the mouse off to select text, or on again", act(Action::ToggleMouse)),
    binding(&[Char('8')], "8", "Kafka's own log, at the cause of a failure", act(Action::ShowPane(PaneId::KafkaLog))),
    binding(&[Char('x')], "x", "List the actions for the selected row", act(Action::OpenMenu)),
    binding(&[Char(':')], ":", "Type a command (Tab completes it)", act(Action::OpenCommandLine)),
    binding(&[Char('?')], "?", "Show this help", act(Action::OpenHelp)),
    binding(
        &[Char('c'), Char('y')],
        "c",
        "Show this screen as shell commands, and copy one",
        act(Action::OpenShellCommands),
    ),
    binding(&[Char('r')], "r", "Read the log dirs again", act(Action::Refresh)),
    binding(&[Char('p')], "p", "Freeze or unfreeze the screen; jobs continue", act(Action::ToggleFreeze)),
    binding(&[Char('s')], "s", "Save the screen as text", act(Action::SaveScreen)),
    binding(&[Char('1')], "1", "Overview", act(Action::ShowPane(PaneId::Overview))),
    binding(&[Char('2')], "2", "Recovery", act(Action::ShowPane(PaneId::Recovery))),
    binding(&[Char('3')], "3", "Segments and retention", act(Action::ShowPane(PaneId::Segments))),
    binding(&[Char('4')], "4", "Volumes and free space", act(Action::ShowPane(PaneId::Volumes))),
    binding(&[Char('5')], "5", "Replicas", act(Action::ShowPane(PaneId::Replicas))),
    binding(&[Char('6')], "6", "MirrorMaker 2", act(Action::ShowPane(PaneId::Mirror))),
    binding(&[Char('7')], "7", "Event log", act(Action::ShowPane(PaneId::Log))),
    binding(&[Tab], "Tab", "Next pane", act(Action::CyclePane(1))),
    binding(&[BackTab], "Shift-Tab", "Previous pane", act(Action::CyclePane(-1))),
    binding(&[Char('/')], "/", "Filter the focused pane", act(Action::OpenFilter)),
    binding(&[Esc], "Esc ← h", "Go one step back; never quits", act(Action::Back)),
    binding(&[Char('q')], "q ^C", "Quit; asks first while a job runs", act(Action::Quit)),
];

/// The keys of the main actions, on every pane.
pub(crate) static OPERATION_KEYS: [Binding; 9] = [
    binding(&[Char('S')], "S", "Scan the partitions for damage", act(Action::Do(Operation::Scan))),
    binding(
        &[Char('R')],
        "R",
        "Open the next step, or else recover the broker",
        act(Action::OpenForm(FormKind::Recover)),
    ),
    binding(&[Char('T')], "T", "Truncate a partition", act(Action::OpenForm(FormKind::Truncate))),
    binding(&[Char('W')], "W", "Try or change retention", act(Action::OpenForm(FormKind::Retention))),
    binding(&[Char('F')], "F", "Free disk space", act(Action::OpenForm(FormKind::FreeSpace))),
    binding(&[Char('U')], "U", "Undo an applied plan", act(Action::OpenForm(FormKind::Undo))),
    binding(&[Char(START_KEY)], "B", "Start the broker", act(Action::OpenService(ServiceAction::Start))),
    binding(&[Char(STOP_KEY)], "H", "Stop the broker", act(Action::OpenService(ServiceAction::Stop))),
    binding(&[Char(SAVE_KEY)], "Z", "Save deleted records that still exist", act(Action::SaveDeleted)),
];

/// Checks whether a pane's key repeats one that works everywhere. The help lists only the common key.
pub(crate) fn repeats_shared_key(binding: &Binding) -> bool {
    matches!(
        binding.effect,
        KeyEffect::Act(Action::OpenWhatIf | Action::OpenTopicSettings | Action::OpenFreeSpace { .. })
    )
}

/// Returns Enter for → and `l`, Esc for ← and `h`, and any other key as it is.
pub(super) fn sideways_to_enter_or_esc(key: KeyEvent) -> KeyEvent {
    match key.code {
        _ if !key.modifiers.is_empty() => key,
        KeyCode::Right | Char('l') => Enter.into(),
        KeyCode::Left | Char('h') => Esc.into(),
        _ => key,
    }
}

pub(crate) fn action_for_key(bindings: &[Binding], key: KeyEvent, page_rows: u16) -> Option<Action> {
    let command_keys = KeyModifiers::CONTROL | KeyModifiers::ALT | KeyModifiers::SUPER;
    if key.modifiers.intersects(command_keys) {
        return None;
    }
    let binding = bindings.iter().find(|binding| binding.keys.contains(&key.code))?;
    Some(match &binding.effect {
        KeyEffect::Act(action) => action.clone(),
        KeyEffect::MoveByPages(pages) => Action::MoveBy(pages * isize::try_from(page_rows.max(1)).unwrap_or(1)),
    })
}

pub(crate) fn is_ctrl_c(key: KeyEvent) -> bool {
    key.modifiers.contains(KeyModifiers::CONTROL) && matches!(key.code, Char('c' | 'C'))
}

/// Returns the action of a key in a text field. The keys with Control are those of readline.
pub(crate) fn text_edit_action(key: KeyEvent) -> Option<Action> {
    let control = key.modifiers.contains(KeyModifiers::CONTROL);
    let alt = key.modifiers.contains(KeyModifiers::ALT);
    let request = match key.code {
        Char('a') if control => InputRequest::GoToStart,
        Char('e') if control => InputRequest::GoToEnd,
        Char('u') if control => InputRequest::DeleteLine,
        Char('w') if control => InputRequest::DeletePrevWord,
        Char('k') if control => InputRequest::DeleteTillEnd,
        Char('h') if control => InputRequest::DeletePrevChar,
        Char(_) if control || alt => return None,
        Char(c) => InputRequest::InsertChar(c),
        KeyCode::Backspace => InputRequest::DeletePrevChar,
        KeyCode::Delete => InputRequest::DeleteNextChar,
        KeyCode::Left => InputRequest::GoToPrevChar,
        KeyCode::Right => InputRequest::GoToNextChar,
        Home => InputRequest::GoToStart,
        End => InputRequest::GoToEnd,
        Enter => return Some(Action::Enter),
        Esc => return Some(Action::Back),
        Tab => return Some(Action::Tab(1)),
        BackTab => return Some(Action::Tab(-1)),
        _ => return None,
    };
    Some(Action::Edit(request))
}

// The keys of every table that can be sorted.
pub(crate) const NEXT_COLUMN: Binding =
    binding(&[Char('>')], ">", "Sort by the next column", act(Action::ShiftSortColumn(1)));
pub(crate) const PREVIOUS_COLUMN: Binding =
    binding(&[Char('<')], "<", "Sort by the previous column", act(Action::ShiftSortColumn(-1)));
pub(crate) const REVERSE_ORDER: Binding = binding(&[Char('o')], "o", "Reverse the order", act(Action::ReverseOrder));
pub(crate) static SORT_KEYS: [Binding; 3] = [NEXT_COLUMN, PREVIOUS_COLUMN, REVERSE_ORDER];
pub(crate) const TOGGLE_FOLD: Binding =
    binding(&[Char(FOLD_KEY)], "z", "List the folded partitions, or fold them again", act(Action::Letter(FOLD_KEY)));
pub(crate) const QUERY_BROKERS: Binding = binding(&[Char('r')], "r", "Query the brokers now", act(Action::Refresh));
