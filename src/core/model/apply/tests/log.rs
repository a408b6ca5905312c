//! Log time and terms.

use super::*;

#[test]
fn log_time_never_goes_back() {
    check(
        "clock 50; a=1; clock 40; a=2; clock 60; del zzz; clock 10; a=3",
        expect![[r#"
        a=1: Set(created: true)
          term 1 from 0
          namespace n "" of ann @1:0 created 50 entries 1
          n/-/a=1 v1 @1:0 created 50 updated 50 by ann
          audit 1:0:0 namespace.set n by ann false->true
          audit 1:0:1 config.set n/-/a by ann false->true
        a=2: Set(created: false)
          n/-/a=2 v2 @1:1 created 50 updated 50 by ann replaces 1:0
          audit 1:1:0 config.set n/-/a by ann true->true old @1:0
        del zzz: Absent
        a=3: Set(created: false)
          n/-/a=3 v3 @1:3 created 50 updated 60 by ann replaces 1:1
          audit 1:3:0 config.set n/-/a by ann true->true old @1:1
    "#]],
    );
}

#[test]
fn every_term_is_recorded_once_whatever_its_first_entry() {
    check(
        "blank; blank; term 2; a=1; term 4; del zzz; blank; term 5; bootstrap; bootstrap",
        expect![[r#"
        blank: None
          term 1 from 0
        blank: None
        a=1: Set(created: true)
          term 2 from 2
          namespace n "" of ann @2:2 created 10 entries 1
          n/-/a=1 v1 @2:2 created 10 updated 10 by ann
          audit 2:2:0 namespace.set n by ann false->true
          audit 2:2:1 config.set n/-/a by ann false->true
        del zzz: Absent
          term 4 from 3
        blank: None
        bootstrap: None
          term 5 from 5
          cursor key
        bootstrap: None
    "#]],
    );
}

#[test]
#[should_panic(expected = "term went back")]
fn a_term_that_goes_back_panics() {
    check("term 2; blank; term 1; blank", expect![[""]]);
}
