// HEAD is GET without a body: listed too, it would hide what there is.
const withoutHead = {
  statePlugins: {
    spec: {
      wrapActions: {
        updateJsonSpec: (update) => (document) => {
          for (const path of Object.values(document.paths ?? {})) delete path.head;
          return update(document);
        },
      },
    },
  },
};

// Keys are kept in this page alone and are gone with it. No validator: nothing is sent elsewhere.
window.ui = SwaggerUIBundle({
  url: "openapi.json",
  plugins: [withoutHead],
  dom_id: "#page",
  deepLinking: true,
  displayRequestDuration: true,
  persistAuthorization: false,
  validatorUrl: null,
  queryConfigEnabled: false,
  requestSnippetsEnabled: true,
  tryItOutEnabled: true,
});
