import { Component, type ReactNode } from "react";
import { Button } from "@/ui/Button";
import { ErrorNotice } from "@/ui/Notice";
import { Page } from "@/ui/Page";

interface Props {
  /** A change of the path clears the error. */
  path: string;
  children: ReactNode;
}

/** Replaces a page that fails to render, or whose code is gone after an upgrade. */
export class ErrorBoundary extends Component<Props, { error: Error | null }> {
  state = { error: null };

  static getDerivedStateFromError(error: Error): { error: Error } {
    return { error };
  }

  componentDidUpdate(previous: Props): void {
    if (this.state.error && previous.path !== this.props.path) this.setState({ error: null });
  }

  render(): ReactNode {
    if (!this.state.error) return this.props.children;
    return (
      <Page title="This page could not be shown" description="If Engage was just upgraded, reloading will fix this.">
        <ErrorNotice error={this.state.error} />
        <Button onClick={() => location.reload()}>Reload</Button>
      </Page>
    );
  }
}
