// The page for a user without a login.
import { logIn } from "./api.js";
import { brand } from "./frame.js";
import { button, command, field, h, input, notice, patch, sentence } from "./ui.js";

/** @param {() => void} enter is called after the login @param {string} [reason] why the user sees this page */
export function loginPage(enter, reason) {
  const user = input({ name: "user", autocomplete: "username", required: true });
  const password = input({ name: "password", type: "password", autocomplete: "current-password", required: true });
  const message = h("div", reason && notice({ tone: "warn" }, sentence(reason)));
  const submit = button("Log in", { kind: "primary", type: "submit" });
  /** @param {Event} event */
  const onsubmit = async (event) => {
    event.preventDefault();
    submit.disabled = true;
    patch(message);
    try {
      await logIn({ user: user.value, password: password.value });
      enter();
    } catch (error) {
      patch(message, notice({ tone: "bad" }, sentence(error.message)));
      password.select();
    }
    submit.disabled = false;
  };
  document.title = "Log in · Tidemark";
  return h("main.login", brand(),
    h("section.card",
      h("form.card-body", { onsubmit },
        h("div", h("h1", "Log in"), h("p.muted", "Use the name and password of your Kafka user.")),
        message, field("User", user), field("Password", password), submit),
      h("div.card-body",
        h("p.muted", "No password? On the broker's machine, this command prints a link that logs you in:"),
        command(["tidemark", "console"]))));
}
