//! Values that several threads read and change.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// A value that a reload replaces.
pub(crate) type Current<T> = SharedCell<Arc<T>>;

/// A value behind a lock, which its clones share. A thread's panic does not make it unusable.
#[derive(Default)]
pub(crate) struct SharedCell<T>(Arc<Mutex<T>>);

impl<T> SharedCell<T> {
    pub(crate) fn new(value: T) -> Self {
        Self(Arc::new(Mutex::new(value)))
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, T> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<T: Clone> SharedCell<T> {
    pub(crate) fn get(&self) -> T {
        self.lock().clone()
    }

    pub(crate) fn set(&self, value: T) {
        *self.lock() = value;
    }
}

impl<T> Clone for SharedCell<T> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}
