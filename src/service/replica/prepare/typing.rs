//! The leader gives [untyped values](Untyped) the types of their entries, and parses them, before it proposes a write.

use std::collections::BTreeMap;
use std::sync::Arc;

use confman_core::base::Level;
use confman_core::host::Host;
use confman_core::model::{Content, Denial, Findings, Key, Misfit, Namespace, Untyped, ValueType, Write, kept_types};
use confman_core::wire;
use confman_storage::apply::model_view;
use confman_storage::keys::StateView;

use super::schemas::read_for;
use super::sealing::Unsealed;
use crate::replica::ReadError;
use crate::replica::vault::{Keys, Vault};

/// The write, with the types that its untyped values must keep in this view, or with the first value that does not fit.
pub(crate) async fn keep_types(
    host: &Host,
    vault: &Vault,
    view: StateView,
    write: Arc<Write>,
) -> Result<Arc<Write>, Unsealed> {
    if write.untyped().is_none() {
        return Ok(write);
    }
    // This group has not followed group 0 yet, so the rule does not hold here.
    if view.level() < Level::KEPT_KINDS {
        let mut write = Arc::unwrap_or_clone(write);
        write.findings.get_or_insert_default().untyped = Untyped::default();
        write.findings.take_if(|findings| **findings == Findings::default());
        return Ok(Arc::new(write));
    }
    let read = read_for(host, view, &write, |view, write| kept_types(&model_view(view), write));
    let mut types = read.await.map_err(ReadError::from)?;
    let assignments = write.op.assignments();
    types.retain(|position, kept| assignments[*position].2.value_type != *kept);
    if types.is_empty() {
        return Ok(write);
    }
    let mut cost = 0;
    let mut secrets = Vec::new();
    for (position, kept) in &types {
        let (namespace, key, content) = assignments[*position];
        cost += wire::ValueType::from(*kept).check_cost(&content.value);
        secrets.extend(content.is_sealed.then(|| (namespace.clone(), key.clone(), content.clone())));
    }
    let keys = if secrets.is_empty() { Keys::Unused } else { vault.keys_for(&secrets).await? };
    if let Keys::Locked(master_key) = keys {
        return Err(Unsealed::Denied(Denial::Locked(master_key)));
    }
    let typed = move || Arc::new(with_types(Arc::unwrap_or_clone(write), &types, &keys));
    Ok(host.compute(cost, typed).await)
}

fn with_types(mut write: Write, types: &BTreeMap<usize, ValueType>, keys: &Keys) -> Write {
    let mut contents = write.op.contents_mut();
    let mut misfit = None;
    for (position, kept) in types {
        let (namespace, key, content) = &mut contents[*position];
        misfit = misfit_of((*namespace, *key), content, *kept, keys);
        if misfit.is_some() {
            break;
        }
        content.value_type = *kept;
    }
    write.findings.get_or_insert_default().untyped.misfit = misfit;
    write
}

/// A secret that cannot be decrypted fits no type.
fn misfit_of(name: (&Namespace, &Key), content: &Content, value_type: ValueType, keys: &Keys) -> Option<Misfit> {
    let parse = |text: &str| wire::ValueType::from(value_type).check_new(text);
    let position = match keys {
        _ if !content.is_sealed => {
            let error = parse(&content.value).err()?;
            Some((error.line as u64, error.column as u64))
        }
        Keys::Open(keys) if keys.open(name, &content.value).is_ok_and(|text| parse(&text).is_ok()) => return None,
        _ => None,
    };
    let (namespace, key) = name;
    Some(Misfit { namespace: namespace.clone(), key: key.clone(), value_type, position })
}
