//! Finds the bytes of a page that SQLite never reads. The layout is described in SQLite's "Database
//! File Format".

use std::ops::Range;

/// The limit on a file's pages. In a smaller file, the page number at the start of an overflow or
/// freelist trunk page cannot begin like a b-tree page.
pub(super) const PAGES_MAX: u32 = 1 << 25;

/// Whether the file whose first page this is has no pointer maps (`auto_vacuum`) and reserves no
/// bytes in its pages.
pub(super) fn has_plain_pages(first: &[u8]) -> bool {
    first[20] == 0 && word(first, 52) == 0
}

/// The number of the freelist's first trunk, from the file's first page. 0 if no page is free.
pub(super) fn first_trunk(first: &[u8]) -> u32 {
    word(first, 32)
}

/// A page of the freelist that lists other free pages.
pub(super) struct Trunk {
    /// The next trunk. 0 in the last one.
    pub(super) next: u32,
    pub(super) leaves: Vec<u32>,
    /// Where the unused rest begins. `None` if the rest has only former entries, as it does after
    /// most allocations.
    pub(super) stale_from: Option<usize>,
}

impl Trunk {
    pub(super) fn read(page: &[u8], page_count: u32) -> Option<Self> {
        let words = Vec::from_iter((8..page.len()).step_by(4).map(|at| word(page, at)));
        let (leaves, rest) = words.split_at_checked(word(page, 4) as usize)?;

        let has_remnants = rest.iter().any(|word| *word > page_count);
        let stale_from = has_remnants.then_some(8 + 4 * leaves.len());
        Some(Self {
            next: word(page, 0),
            leaves: leaves.to_vec(),
            stale_from,
        })
    }
}

/// The gap between the cell pointers and the cells, and the contents of the freeblocks. `None` for
/// anything but a sound b-tree page, and so for the first page, which has only the schema.
pub(super) fn unused_in_btree(page: &[u8]) -> Option<Vec<Range<usize>>> {
    let short = |at: usize| {
        let bytes = [*page.get(at)?, *page.get(at + 1)?];
        Some(usize::from(u16::from_be_bytes(bytes)))
    };

    // The cell pointers follow the header, which is longer in an interior page than in a leaf.
    let pointers = match page[0] {
        2 | 5 => 12,
        10 | 13 => 8,
        _ => return None,
    };
    let cell_count = short(3)?;
    let cells_start = short(5).filter(|start| *start > 0).unwrap_or(65_536);
    let gap = pointers + 2 * cell_count..cells_start;
    if gap.start > gap.end || gap.end > page.len() {
        return None;
    }
    let cells = (pointers..gap.start)
        .step_by(2)
        .map(short)
        .collect::<Option<Vec<_>>>()?;

    // The freeblocks form a list in ascending order. The first 4 bytes of each are in use.
    let mut block = short(1)?;
    let mut end = gap.end;
    let mut unused = vec![gap];
    while block != 0 {
        let size = short(block + 2)?;
        if block < end || size < 4 || block + size > page.len() {
            return None;
        }
        end = block + size;
        unused.push(block + 4..end);
        block = short(block)?;
    }

    let is_sound = cells
        .iter()
        .all(|cell| unused.iter().all(|range| !range.contains(cell)));
    is_sound.then_some(unused)
}

/// Whether a page still has, from `tail` on, a word of its `former` content that is not just a page
/// number.
pub(super) fn keeps_text(former: &[u8], page: &[u8], tail: usize, page_count: u32) -> bool {
    let mut words = (tail.next_multiple_of(4)..former.len().min(page.len())).step_by(4);
    words.any(|at| word(former, at) > page_count && word(former, at) == word(page, at))
}

/// Fills the ranges with zeros. Returns whether a byte changed.
pub(super) fn clear(page: &mut [u8], ranges: impl IntoIterator<Item = Range<usize>>) -> bool {
    let mut has_changed = false;
    for range in ranges {
        has_changed |= page[range.clone()].iter().any(|byte| *byte != 0);
        page[range].fill(0);
    }
    has_changed
}

fn word(page: &[u8], at: usize) -> u32 {
    u32::from_be_bytes([page[at], page[at + 1], page[at + 2], page[at + 3]])
}
