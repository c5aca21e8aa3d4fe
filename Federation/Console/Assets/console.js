// The server renders all HTML. This script asks for it again and puts it into the page: it builds no markup from text.
"use strict";

const refreshMs = 5000;
const liveMs = 1000;
const typingMs = 200;
const progressMs = 300;
const answerMs = 20000;
const maxLiveRows = 300;

const find = (selector, within = document) => within.querySelector(selector);
const pause = ms => new Promise(resolve => setTimeout(resolve, ms));
const morph = (target, source) => Idiomorph.morph(target, [...source.childNodes], { morphStyle: "innerHTML", ignoreActiveValue: true });

// This runs before the page is drawn, so the other theme does not flash.
document.documentElement.dataset.theme = localStorage.getItem("theme") ?? "";

// Gets a page or a part of one. Throws if the region does not answer, and then marks all that is shown as old.
async function load(address, options = {}) {
    try {
        // A change may take a minute, and the server limits that.
        const signals = [options.signal, options.method ? null : AbortSignal.timeout(answerMs)].filter(Boolean);
        const answer = await fetch(address, { ...options, signal: AbortSignal.any(signals) });
        if (new URL(answer.url).pathname === "/console/sign-in") {
            location.assign(`/console/sign-in?next=${encodeURIComponent(location.pathname + location.search)}`);
            return new Promise(() => {});
        }

        if (!answer.headers.get("Content-Security-Policy")) {
            throw new Error("a proxy has answered instead of the console");
        }

        const page = new DOMParser().parseFromString(await answer.text(), "text/html");
        find("#offline").hidden = true;
        return page;
    } catch (error) {
        find("#offline").hidden &&= error.name === "AbortError";
        throw error;
    }
}

// Hidden tabs ask for nothing.
async function untilVisible() {
    while (document.hidden) {
        await new Promise(resolve => document.addEventListener("visibilitychange", resolve, { once: true }));
    }
}

// An answer is dropped if the address has changed in the meantime.
async function refresh() {
    const address = location.href;
    const main = find("#main", await load(address));
    if (address === location.href) {
        morph(find("#main"), main);
        find("#main").toggleAttribute("data-live", main.hasAttribute("data-live"));
    }
}

async function keepCurrent() {
    for (let isFirst = true; ; isFirst = false) {
        await untilVisible();
        await Promise.allSettled([
            load("/console/part/notice").then(part => morph(find("#notice"), find(".card", part) ?? part.body)),
            !isFirst && getSelection().isCollapsed && find("#main[data-live]") && refresh(),
        ]);
        await pause(refreshMs);
    }
}

// A search is a series of requests, so it ends on the server as soon as the browser stops asking.
let scanning = null;

async function scan() {
    const root = find("#scan");
    const own = scanning = new AbortController();
    root.dataset.state = root.dataset.state === "live" || root.dataset.state === "paused" ? "live" : "running";
    find(".scan-failure", root).replaceChildren();
    try {
        while (root.dataset.state === "running" || root.dataset.state === "live") {
            const isLive = root.dataset.state === "live";
            await pause(isLive && !("behind" in root.dataset) ? liveMs : 0);
            await untilVisible();
            const part = await load(root.dataset.next, { signal: own.signal });
            own.signal.throwIfAborted();
            const step = find("#scan", part);
            if (!step) {
                find(".scan-failure", root).replaceChildren(find(".failure", part));
                if (!isLive || !find(".failure.warn", root)) {
                    return stopScan();
                }

                // A live tail outlasts a failover: it repeats a step that the region could not answer.
                await pause(refreshMs);
                own.signal.throwIfAborted();
                continue;
            }

            find(".scan-failure", root).replaceChildren();
            const rows = find(".rows", root);
            rows[isLive ? "prepend" : "append"](...find(".rows", step).children);
            [...rows.children].slice(isLive ? maxLiveRows : Infinity).forEach(row => row.open || row.remove());
            [".scan-status", ".scan-end"].forEach(selector => morph(find(selector, root), find(selector, step)));
            ["data-state", "data-next"].forEach(name => root.setAttribute(name, step.getAttribute(name)));
            root.toggleAttribute("data-behind", step.hasAttribute("data-behind"));
        }
    } catch {
        if (!own.signal.aborted) {
            stopScan();
        }
    }
}

function stopScan() {
    const root = find("#scan");
    scanning?.abort();
    root.dataset.state = root.dataset.state === "live" ? "paused" : "cancelled";
}

function post(form, step, address = form.action) {
    const body = new URLSearchParams(new FormData(form));
    body.set("step", step);
    return load(address, { method: "POST", body });
}

async function showProgress(form) {
    while (form.dataset.progress && form.ariaBusy) {
        const part = await post(form, "progress", form.dataset.progress).catch(() => null);
        if (form.ariaBusy && part && find(".steps", part)) {
            morph(find("#progress", form), part.body);
            find("#progress", form).scrollIntoView({ block: "nearest" });
        }

        await pause(progressMs);
    }
}

// The form stays as it is unless the answer has a new one, so an error loses no input.
async function sendChange(form, step) {
    if (form.ariaBusy) {
        return;
    }

    form.ariaBusy = "true";
    try {
        const answer = post(form, step);
        showProgress(form);
        const page = await answer;
        if (find("#change", page)) {
            find("#change").replaceWith(find("#change", page));
            find("#change [data-focus]")?.focus();
        } else {
            const failure = find(".failure", page);
            failure.target = "_blank";
            find(".form-failure", form).replaceChildren(failure);
            find(".form-failure", form).focus();
        }
    } catch {
        find(".form-failure", form).textContent = "No answer has arrived, so it is not known whether the change was made. Check that before you repeat it.";
    } finally {
        form.ariaBusy = null;
        find("#progress", form).replaceChildren();
    }
}

let edits = 0;

async function onEdit(form) {
    const edit = ++edits;
    await pause(typingMs);
    if (edit === edits && form.matches("[data-filter]")) {
        history.replaceState(null, "", `?${new URLSearchParams([...new FormData(form)].filter(([, value]) => value))}`);
        await refresh();
    } else if (edit === edits && form.matches("[data-change]")) {
        const command = find("#command", await post(form, "command"));
        if (edit === edits && command && command.textContent !== find("#command").textContent) {
            find("#change > .stack > .card")?.classList.add("outdated");
            find("#command").textContent = command.textContent;
        }
    }
}

// Without TLS, browsers offer no clipboard. The text is then selected, for the user to copy.
async function copy(button) {
    const text = find("pre", button.closest(".snippet"));
    if (!navigator.clipboard) {
        return getSelection().selectAllChildren(text);
    }

    await navigator.clipboard.writeText(text.textContent);
    button.textContent = "Copied";
    await pause(2000);
    button.textContent = "Copy";
}

const buttons = {
    copy,
    menu: button => button.ariaExpanded = String(button.ariaExpanded !== "true"),
    resume: () => {
        scan();
        find("[data-stop]").focus({ preventScroll: true });
    },
    stop: () => {
        stopScan();
        find("[data-resume]").focus();
    },
    themeSwitch: () => {
        const root = document.documentElement;
        const isDark = root.dataset.theme ? root.dataset.theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches;
        localStorage.setItem("theme", root.dataset.theme = isDark ? "light" : "dark");
    },
};

document.addEventListener("click", event => {
    const button = event.target.closest("button");
    Object.keys(button?.dataset ?? {}).forEach(name => buttons[name]?.(button));
});

document.addEventListener("input", event => event.target.form && onEdit(event.target.form).catch(() => {}));

document.addEventListener("submit", event => {
    if (event.target.matches("[data-change]")) {
        event.preventDefault();
        sendChange(event.target, event.submitter.value);
    }
});

document.addEventListener("keydown", event => {
    const record = event.target.matches(".record > summary") ? event.target.parentElement : null;
    const next = event.key === "/" && !event.ctrlKey && !event.metaKey && !event.target.matches("input, textarea, select") ? find("#search")
        : event.key === "ArrowDown" ? record?.nextElementSibling?.firstElementChild
        : event.key === "ArrowUp" ? record?.previousElementSibling?.firstElementChild
        : null;
    if (next) {
        event.preventDefault();
        next.focus();
    }
});

document.addEventListener("DOMContentLoaded", () => {
    if (find("#unencrypted")) {
        find("#unencrypted").hidden = isSecureContext;
        return;
    }

    keepCurrent();
    if (find("#scan:is([data-state=running], [data-state=live])")) {
        scan();
    }
});
