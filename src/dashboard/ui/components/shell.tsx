/** The navigation and the toolbar around every page. */
import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Frame } from "../../protocol.ts";
import type { Live } from "../api.ts";
import { currentRoute, href, hrefWith, type Route } from "../route.ts";
import { Badge } from "./basics.tsx";
import { Icon } from "./icon.tsx";

const SECTIONS = [
  { view: "overview", title: "Overview", icon: "overview", detail: "" },
  { view: "fleets", title: "Fleets", icon: "fleets", detail: "fleet" },
  { view: "matches", title: "Matches", icon: "matches", detail: "match" },
  { view: "servers", title: "Servers", icon: "servers", detail: "server" },
  { view: "ended", title: "Ended", icon: "clock", detail: "" },
  { view: "allocate", title: "Allocate", icon: "allocate", detail: "" },
] as const;

const sectionOf = ({ view }: Route): string => SECTIONS.find(({ detail }) => detail === view)?.view ?? view;

/** The namespace of the last list. Opening one object from "All namespaces" does not narrow the lists. */
function useListNamespace(route: Route): string | undefined {
  const namespace = useRef(route.namespace);
  if (!route.name) namespace.current = route.namespace;
  return namespace.current;
}

export function Sidebar({
  route,
  canAllocate,
  onSkip,
}: {
  route: Route;
  canAllocate: boolean;
  onSkip: () => void;
}): VNode {
  const namespace = useListNamespace(route);
  return (
    <nav class="sidebar" aria-label="Main">
      <button type="button" class="skip" onClick={onSkip}>
        Skip to content
      </button>
      <div class="brand">
        <Icon name="logo" />
        <span>Stadion</span>
      </div>
      {SECTIONS.filter(({ view }) => canAllocate || view !== "allocate").map(({ view, title, icon }) => (
        <a key={view} href={href({ view, namespace })} aria-current={sectionOf(route) === view ? "page" : undefined}>
          <Icon name={icon} />
          {title}
        </a>
      ))}
    </nav>
  );
}

export function Toolbar({ route, live: { frame, error } }: { route: Route; live: Live }): VNode {
  const offline = error || frame?.disconnected;
  return (
    <header class="toolbar">
      {frame && (
        <strong class="cluster" title={`Cluster: ${frame.cluster}`}>
          {frame.cluster}
        </strong>
      )}
      {frame && <NamespacePicker route={route} frame={frame} />}
      <Search route={route} />
      <div class="row">
        {frame?.readOnly && <Badge tone="info">Read-only</Badge>}
        {offline ? <Badge tone="error">Offline</Badge> : frame && <Badge tone="success">Live</Badge>}
        <ThemeToggle />
      </div>
    </header>
  );
}

function NamespacePicker({ route, frame }: { route: Route; frame: Frame }): VNode {
  const selected = route.namespace ?? (frame.restricted || route.view === "allocate" ? frame.namespace : "");
  const choose = (namespace: string): void => location.assign(href({ view: sectionOf(route), namespace }));
  const options = [...new Set([...frame.namespaces, selected])].map(
    (name) =>
      name && (
        <option key={name} value={name}>
          {name}
        </option>
      ),
  );
  // A user without cluster-wide access cannot discover namespaces, and types the name instead.
  return frame.restricted && !frame.forSupport ? (
    <>
      <input
        key={selected}
        aria-label="Namespace"
        placeholder="Namespace"
        list="namespaces"
        defaultValue={selected}
        onChange={(event) => choose(event.currentTarget.value.trim())}
      />
      <datalist id="namespaces">{options}</datalist>
    </>
  ) : (
    <select aria-label="Namespace" value={selected} onChange={(event) => choose(event.currentTarget.value)}>
      {!frame.restricted && (
        <option value="" disabled={route.view === "allocate"}>
          All namespaces
        </option>
      )}
      {options}
    </select>
  );
}

function Search({ route }: { route: Route }): VNode {
  const input = useRef<HTMLInputElement>(null);
  const namespace = useListNamespace(route);
  useLayoutEffect(() => {
    const focus = (event: KeyboardEvent): void => {
      if (event.key !== "/" || (event.target as Element).closest("input, textarea, select")) return;
      event.preventDefault();
      input.current?.focus();
    };
    addEventListener("keydown", focus);
    return () => removeEventListener("keydown", focus);
  }, []);
  const search = (q: string): void => {
    if (["fleets", "matches", "servers", "ended"].includes(currentRoute().view)) location.replace(hrefWith({ q }));
    else location.assign(href({ view: "servers", namespace, q }));
  };
  return (
    <search>
      <Icon name="search" />
      <input
        ref={input}
        type="search"
        aria-label="Search"
        placeholder="Search servers, worlds, match IDs"
        value={currentRoute().q ?? ""}
        onInput={(event) => search(event.currentTarget.value)}
      />
      <kbd>/</kbd>
    </search>
  );
}

/** Follows the system's theme until the user chooses one. */
function ThemeToggle(): VNode {
  const [theme, setTheme] = useState(() => localStorage.getItem("theme"));
  useLayoutEffect(() => {
    if (!theme) return;
    document.documentElement.style.colorScheme = theme;
    localStorage.setItem("theme", theme);
  }, [theme]);
  const isDark = (): boolean => (theme ? theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches);
  return (
    <button
      type="button"
      aria-label="Switch theme"
      title="Switch theme"
      onClick={() => setTheme(isDark() ? "light" : "dark")}
    >
      <Icon name="theme" />
    </button>
  );
}
