//! The state of all panes, by their IDs and by their types.

use std::any::Any;

use crate::command::ids::{PaneId, with_panes};
use crate::widgets::pane::Pane;

/// The panes, in the order of [`PaneId::ALL`].
#[derive(Clone)]
pub struct Panes(Vec<Box<dyn Pane>>);

macro_rules! new_panes {
    ($($id:ident $module:ident::$pane:ident $([$($name:literal),*] $about:literal)?;)*) => {
        impl Default for Panes {
            fn default() -> Self {
                Self(vec![$(Box::<crate::panes::$module::$pane>::default()),*])
            }
        }
    };
}

with_panes!(new_panes);

impl Panes {
    /// Returns a pane.
    pub fn get(&self, id: PaneId) -> &dyn Pane {
        &*self.0[id as usize]
    }

    pub(crate) fn get_mut(&mut self, id: PaneId) -> &mut dyn Pane {
        &mut *self.0[id as usize]
    }

    /// Returns the pane of a type.
    pub fn of<P: Pane>(&self) -> &P {
        let pane = self.0.iter().find_map(|pane| (&**pane as &dyn Any).downcast_ref());
        pane.expect("the list has every pane")
    }

    pub(crate) fn of_mut<P: Pane>(&mut self) -> &mut P {
        let pane = self.0.iter_mut().find_map(|pane| (&mut **pane as &mut dyn Any).downcast_mut());
        pane.expect("the list has every pane")
    }
}
