/** The entry point: picks the page for the URL and reports the state of the connection. */

import { options, render, type VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { printable } from "#api/meta/printable.ts";
import { type Frame, SIGN_IN_NEEDED } from "../protocol.ts";
import { type Live, outageOf, queryOf, subjectOf, useLive } from "./api.ts";
import { Empty, Notice } from "./components/basics.tsx";
import { Dialogs } from "./components/dialog.tsx";
import { Sidebar, Toolbar } from "./components/shell.tsx";
import { useKeptFocus } from "./focus.ts";
import { AllocatePage } from "./pages/allocate.tsx";
import { FleetPage } from "./pages/fleet.tsx";
import { FleetsPage } from "./pages/fleets.tsx";
import { MatchPage } from "./pages/match.tsx";
import { MatchesPage } from "./pages/matches.tsx";
import { OverviewPage } from "./pages/overview.tsx";
import { RemovedServerPage } from "./pages/removed-server.tsx";
import { ServerPage } from "./pages/server.tsx";
import { ServersPage } from "./pages/servers.tsx";
import { SignInPage } from "./pages/sign-in.tsx";
import { Stale } from "./request.ts";
import { type Route, useRoute } from "./route.ts";
import { useScroll } from "./scroll.ts";

function App(): VNode {
  const route = useRoute();
  const live = useLive(route);
  const { frame } = live;
  const subject = subjectOf(route);
  const main = useRef<HTMLElement>(null);
  const outage = outageOf(live);
  useLayoutEffect(() => {
    const page = route.name ?? route.view.replace(/^./, (first) => first.toUpperCase());
    document.title = printable([page, frame?.cluster, "Stadion"].filter(Boolean).join(" · "));
  }, [subject, frame?.cluster]);
  useLayoutEffect(() => {
    if (frame && !document.activeElement?.closest(".toolbar")) main.current?.focus({ preventScroll: true });
  }, [subject]);
  useScroll(route, subject, live.query === queryOf(route));
  useKeptFocus();
  if (live.error?.message === SIGN_IN_NEEDED) return <SignInPage />;
  return (
    <div class="app">
      <Sidebar route={route} canAllocate={!frame?.forSupport} onSkip={() => main.current?.focus()} />
      <Toolbar route={route} live={live} />
      <main ref={main} tabIndex={-1} class={outage ? "stale" : undefined}>
        {outage && (
          <Notice tone="error">
            <strong>Disconnected.</strong> {outage}. This is the last known state, and actions are disabled.
            Reconnecting…
          </Notice>
        )}
        {/* The overview begins with it anyway. */}
        {frame?.storeFailure && frame.view.type !== "overview" && <Notice tone="error">{frame.storeFailure}</Notice>}
        {frame && frame.forbidden.length > 0 && frame.view.type !== "forbidden" && (
          <Notice tone="warning">
            Some details are missing, because you may not list or watch {frame.forbidden.join(", ")}.
          </Notice>
        )}
        <Stale.Provider value={!!outage}>
          <Dialogs page={subject}>
            <Content key={subject} route={route} live={live} />
          </Dialogs>
        </Stale.Provider>
      </main>
    </div>
  );
}

function Content({ route, live: { frame, subject, error } }: { route: Route; live: Live }): VNode {
  if (error?.status === 401)
    return (
      <Empty page icon="lock" title="Not signed in">
        {error.message}
      </Empty>
    );
  if (error?.status === 429)
    return (
      <Empty page icon="clock" title="Too many visitors">
        {error.message}. This page opens as soon as another one closes.
      </Empty>
    );
  if (error?.status)
    return (
      <Empty page icon="search" title="This link is not valid">
        {error.message}
      </Empty>
    );
  return frame && subject === subjectOf(route) ? <Page route={route} frame={frame} /> : <Loading />;
}

const Loading = (): VNode => (
  <div class="loading">
    <Empty page icon="clock" title="Loading…" />
  </div>
);

function Page({ route, frame }: { route: Route; frame: Frame }): VNode {
  const { view } = frame;
  switch (view.type) {
    case "overview":
      return <OverviewPage view={view} frame={frame} route={route} />;
    case "fleets":
      return <FleetsPage view={view} frame={frame} route={route} />;
    case "fleet":
      return <FleetPage key={view.fleet.uid} view={view} frame={frame} route={route} />;
    case "matches":
      return <MatchesPage view={view} frame={frame} route={route} />;
    case "match":
      return <MatchPage view={view} frame={frame} route={route} />;
    case "servers":
    case "ended":
      return <ServersPage view={view} frame={frame} route={route} />;
    case "server":
      return <ServerPage key={view.server.uid} view={view} frame={frame} route={route} />;
    case "removed-server":
      return <RemovedServerPage view={view} frame={frame} route={route} />;
    case "allocate":
      return <AllocatePage key={route.fleet} view={view} frame={frame} route={route} />;
    case "loading":
      return <Loading />;
    case "forbidden":
      return (
        <Empty page icon="lock" title="Access denied">
          {view.message}. Choose another namespace, or ask an administrator for access.
        </Empty>
      );
    case "missing":
      return (
        <Empty page icon="search" title="Not found">
          {view.message}
        </Empty>
      );
    case "unavailable":
      return (
        <Empty page icon="warning" title="Cannot read the cluster">
          {view.message}
        </Empty>
      );
  }
}

// Games and players write much of what is shown. Every text node and tooltip passes through here.
options.vnode = (vnode) => {
  const node: { props: string | Record<string, unknown> } = vnode;
  if (typeof node.props === "string") node.props = printable(node.props);
  else if (typeof node.props.title === "string") node.props.title = printable(node.props.title);
};

render(<App />, document.body.appendChild(document.createElement("div")));
