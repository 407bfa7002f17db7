// For `make site`: keeps the theme's search working with pasted messages and without the internet.

// The search has a query syntax, in which the --flag, colons and quotes of a message are operators.
// Single letters and words like "of" are dropped too: each matches every word that starts with it.
document.querySelector(".md-search__input").addEventListener("paste", (event) => {
  event.preventDefault();
  const input = event.target;
  const words = event.clipboardData.getData("text").match(/[\p{L}\p{N}_]{2,}/gu) ?? [];
  const terms = words.filter((word) => !/^[a-z]{2}$/.test(word));
  input.setRangeText(terms.join(" "), input.selectionStart, input.selectionEnd, "end");
  // The theme searches after a key is released, which a paste with the mouse does not involve.
  input.dispatchEvent(new KeyboardEvent("keyup"));
});

// The theme downloads Mermaid unless it is defined, and a failed download stops all of the theme's
// components. With this stand-in, which Mermaid replaces, the diagrams just remain as their source.
window.mermaid = {
  initialize(config) {
    const script = document.createElement("script");
    script.src = "https://unpkg.com/mermaid@11/dist/mermaid.min.js";
    const loaded = new Promise((resolve, reject) => {
      script.onload = resolve;
      script.onerror = () => reject(new Error(`cannot load ${script.src}`));
    });
    this.initialized = loaded.then(() => window.mermaid.initialize(config));
    document.head.append(script);
  },

  async render(id, source) {
    await this.initialized;
    return window.mermaid.render(id, source);
  },
};
