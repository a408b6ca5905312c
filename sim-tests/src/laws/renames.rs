use crate::host::files::Disk;

/// A file is synced before it gets its final name, and its folder after that. Otherwise a power loss can leave a file
/// without its content, or bring an old one back. Few power losses hit that moment, but every run shows the order.
///
/// Source: "All File Systems Are Not Created Equal" (Pillai and others, OSDI 2014).
pub const NAME: &str = "a renamed file is durable";

/// Checks a disk that is not in use.
pub fn check(node: u64, disk: &Disk) -> Result<(), String> {
    disk.unsafe_rename().map_or(Ok(()), |path| Err(format!("node {node} lacks a sync before or after it names {path}")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::host::files::DiskSettings;
    use crate::host::net::NetSettings;
    use crate::trace::Trace;
    use crate::world::World;

    #[test]
    fn each_of_the_two_syncs_is_needed() {
        madsim::runtime::Runtime::new().block_on(async {
            let world = World::new(1, Trace::default(), &[1, 2, 3], DiskSettings::default(), NetSettings::default());
            for (node, before, after) in [(1, true, true), (2, false, true), (3, true, false)] {
                let files = world.boot(node).1.files;
                let file = files.create("new").await.unwrap();
                file.write_at(0, "content".into()).await.unwrap();
                if before {
                    file.sync().await.unwrap();
                }
                files.rename("new", "final").await.unwrap();
                if after {
                    files.sync_dir("").await.unwrap();
                }
                assert_eq!(check(node, &world.disk(node)).is_ok(), before && after);
            }
        });
    }
}
