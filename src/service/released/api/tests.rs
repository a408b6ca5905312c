use std::sync::Arc;

use super::{ApiHandle, Hidden, ReadError, WriteError};
use crate::api::testing::World;
use crate::api::{self as latest, EntryQuery, LeaderRequest, OnFollower, PageRequest, Wanted};
use crate::base::{GroupId, RequestId};
use crate::model::{Grants, Key, Namespace, Role, ValueType};
use crate::released::convert::Convert;
use crate::released::model::{Content, Op, Write};

fn name() -> (Namespace, Key) {
    (Namespace::parse("shop/prod").unwrap(), Key::parse("db.url").unwrap())
}

#[test]
fn both_handles_read_what_one_has_written() {
    let world = World::new();
    let api = ApiHandle::of(world.node(1).services.clone());
    world.run(async move {
        let (namespace, key) = name();
        let content = Content::new("v", ValueType::String);
        let request = LeaderRequest {
            operation: Write::from(Op::Set { namespace: namespace.clone(), key: key.clone(), content }),
            actor: "dev".to_owned(),
            request_id: RequestId::default(),
            on_follower: OnFollower::Forward,
            trace: None,
        };
        let groups = api.groups();
        let applied = groups.write(request).await.unwrap();
        let entry = api.read(&namespace, &key).await.unwrap().value.unwrap();
        assert_eq!(entry.revision, applied.revision);
        let page = groups.entries(&EntryQuery::all(namespace), &Wanted::default()).await.unwrap();
        assert_eq!(page.entries, [entry]);

        let grants = Arc::new(Grants::everywhere(Role::Reader));
        let page = PageRequest { limit: 1, cursor: Some("invalid") };
        assert_eq!(api.namespaces("", grants, page, drop).await, Err(ReadError::InvalidCursor));
    });
}

#[test]
fn handles_of_one_node_share_their_state() {
    let api = ApiHandle::of(World::new().node(1).services.clone());
    api.groups().hook_failures().insert(("deploy".to_owned(), GroupId::MAIN), 3);
    let main = api.groups().local(GroupId::MAIN).unwrap();
    assert_eq!(main.groups().hook_failures().len(), 1);
}

#[test]
fn an_erased_value_is_sent_as_the_released_failure() {
    let (namespace, key) = name();
    let current = latest::ReadError::Erased { namespace, key, revision: "2:7".parse().unwrap() };
    let released = ReadError::Failed("erased 2:7 shop/prod/-/db.url".to_owned());
    let bytes = postcard::to_stdvec(&released).unwrap();
    assert_eq!(postcard::to_stdvec(&current).unwrap(), bytes);
    assert_eq!(postcard::from_bytes::<latest::ReadError>(&bytes).unwrap(), current);

    let other = "erased by mistake".to_owned();
    assert_eq!(ReadError::Failed(other.clone()).convert(), latest::ReadError::Failed(other));
}

#[test]
fn a_lost_key_is_a_locked_one_in_the_released_type() {
    let released = Hidden::Locked("lost".to_owned());
    assert_eq!(latest::Hidden::Lost.convert(), released);
    assert_eq!(released.convert(), latest::Hidden::Lost);
}

#[test]
fn a_change_that_may_be_forced_is_sent_as_the_released_conflict() {
    let released = WriteError::Conflict("no quorum. force=true stops all writes".to_owned());
    let current = latest::WriteError::Forceable(crate::raft::Forceable {
        why: "no quorum".to_owned(),
        effect: "stops all writes".to_owned(),
    });
    let bytes = postcard::to_stdvec(&released).unwrap();
    assert_eq!(postcard::to_stdvec(&current).unwrap(), bytes);
    assert_eq!(postcard::from_bytes::<latest::WriteError>(&bytes).unwrap(), current);
    assert_eq!(released.converted(), current);
    assert_eq!(current.convert(), released);
}
