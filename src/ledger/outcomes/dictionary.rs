//! Texts, each under the number of its first coming. They are found by their hashes, in a table that is made once: a piece has thousands of them.

use xxhash_rust::xxh3::xxh3_64;

/// See the head of the file.
pub(crate) struct Dictionary<'a> {
    texts: Vec<&'a str>,
    /// Where a text's hash leads, or the next that is free: one more than its number; 0 is free. Invariant: a power of two, and at least half of it is free.
    slots: Vec<u32>,
}

impl<'a> Dictionary<'a> {
    /// For as many texts at most.
    pub fn with_room(count: usize) -> Dictionary<'a> {
        Dictionary { texts: Vec::with_capacity(count), slots: vec![0; (2 * count).next_power_of_two()] }
    }

    /// The number of a text, and whether it came for the first time.
    pub fn number(&mut self, text: &'a str) -> (usize, bool) {
        let last_slot = self.slots.len() - 1;
        let mut slot = xxh3_64(text.as_bytes()) as usize & last_slot;
        loop {
            match self.slots[slot] {
                0 => {
                    debug_assert!(self.texts.len() < self.texts.capacity(), "there is room for each text");
                    self.texts.push(text);
                    self.slots[slot] = self.texts.len() as u32;
                    return (self.texts.len() - 1, true);
                }
                number if self.texts[number as usize - 1] == text => return (number as usize - 1, false),
                _ => slot = (slot + 1) & last_slot,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_text_has_one_number_in_the_order_of_their_coming() {
        let texts: Vec<String> = (0..3_000).map(|number| format!("person-{number}")).collect();
        let mut dictionary = Dictionary::with_room(texts.len());
        for is_new in [true, false] {
            for (number, text) in texts.iter().enumerate() {
                assert_eq!(dictionary.number(text), (number, is_new));
            }
        }
    }

    #[test]
    fn one_text_needs_no_more_than_its_place() {
        let mut dictionary = Dictionary::with_room(1);
        assert_eq!([dictionary.number("a"), dictionary.number("a")], [(0, true), (0, false)]);
    }
}
