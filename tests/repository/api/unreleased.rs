// Written by pin.py --accept: public since the last release.
pin! { fn f(it: &onceward::operator::change::Changed) { is::<u32>(&it.replaced); } }
pin! { fn f(it: &onceward::operator::change::Changed) { is::<bool>(&it.has_other_versions); } }
pin! { fn f(it: &onceward::operator::change::Changed) { is::<u32>(&it.passed_over); } }
