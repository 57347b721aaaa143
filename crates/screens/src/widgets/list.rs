//! The selection and the scroll position of a list.

/// The selection and the scroll position of a list that can be longer than its pane.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ListState {
    /// The selected row.
    pub selected: usize,
    /// The first visible row.
    pub offset: usize,
    /// The offset after the user's last movement. The list returns to it after it was shorter, or
    /// the pane smaller, for a while.
    preferred_offset: usize,
}

impl ListState {
    /// Creates a state with this selected row and this first visible row.
    pub(crate) fn new(selected: usize, offset: usize) -> Self {
        Self { selected, offset, preferred_offset: offset }
    }

    /// Moves the selection by a number of rows, in a list of this length.
    pub(crate) fn go(&mut self, by: isize, length: usize) {
        self.selected = self.selected.saturating_add_signed(by).min(length.saturating_sub(1));
        self.preferred_offset = self.offset;
    }

    /// Scrolls a list without a selection.
    pub(crate) fn scroll(&mut self, by: isize) {
        self.offset = self.offset.saturating_add_signed(by);
        self.preferred_offset = self.offset;
    }

    /// Keeps the selection within the list and visible.
    pub(crate) fn keep_in_view(&mut self, length: usize, height: usize) {
        self.selected = self.selected.min(length.saturating_sub(1));
        let least = (self.selected + 1).saturating_sub(height);
        self.offset = self.preferred_offset.clamp(least, self.selected.max(least));
        self.clamp_offset(length, height);
    }

    /// Limits the scroll position to the end of the list.
    pub(crate) fn clamp_offset(&mut self, length: usize, height: usize) {
        self.offset = self.offset.min(length.saturating_sub(height));
    }

    /// Like [`Self::clamp_offset`], but returns to where the user has scrolled after the pane was larger for a while.
    pub(crate) fn restore_offset(&mut self, length: usize, height: usize) {
        self.offset = self.preferred_offset;
        self.clamp_offset(length, height);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_selection_stays_visible() {
        let mut list = ListState::default();
        list.go(15, 100);
        list.keep_in_view(100, 10);
        assert_eq!((list.selected, list.offset), (15, 6));
        list.go(-2, 100);
        list.keep_in_view(100, 10);
        assert_eq!((list.selected, list.offset), (13, 6));
        list.go(isize::MAX, 100);
        list.keep_in_view(100, 10);
        assert_eq!((list.selected, list.offset), (99, 90));
        list.go(isize::MIN, 100);
        list.keep_in_view(100, 10);
        assert_eq!((list.selected, list.offset), (0, 0));
        list.keep_in_view(0, 0);
        assert_eq!((list.selected, list.offset), (0, 0));
    }

    #[test]
    fn a_shrinking_list_leaves_no_empty_rows() {
        let mut list = ListState::new(99, 90);
        list.keep_in_view(20, 10);
        assert_eq!((list.selected, list.offset), (19, 10));
    }
}
