// The screens for admins. They are loaded on demand, as admin.js.

export { Access } from "../access";
export { Cluster } from "../cluster";
export { Hooks } from "../hooks";
export { Keys } from "../keys";
export { Policies } from "../policies";
export { Quotas } from "../quotas";
