using System.ComponentModel;
using System.Diagnostics;
using System.Net;
using System.Text;
using Federation.Cli.Records;
using Protocol.Contracts.Control;

namespace Federation.Cli.SignOn;

/// <summary>
/// The two ways in which `fed login` gets a sign-in. The region talks to the provider, so `fed` needs none of its settings or secrets.
/// Methods throw <see cref="CliException"/>.
/// </summary>
/// <param name="messages">Gets the instructions for the user.</param>
internal sealed class LoginFlows(ControlClient client, string provider, TextWriter messages, TimeProvider time)
{
    // RFC 8628 has both.
    private const int DefaultIntervalSeconds = 5;
    private const int SlowDownSeconds = 5;

    private const int MaxWaitSeconds = 1800;

    /// <summary>The user confirms a code in a browser on any machine.</summary>
    public Task<SignOnResult> WithDeviceAsync(CancellationToken cancel) => RunAsync(new(SignOnFlows.Device), PollAsync, cancel);

    /// <summary>The provider redirects a browser on this machine to a port of 127.0.0.1.</summary>
    public async Task<SignOnResult> WithRedirectAsync(int port, CancellationToken cancel)
    {
        using var listener = new HttpListener { Prefixes = { $"http://127.0.0.1:{port}/" }, IgnoreWriteExceptions = true };
        try
        {
            listener.Start();
        }
        catch (HttpListenerException e)
        {
            throw new CliException($"cannot listen on 127.0.0.1:{port}: {e.Message}. Choose another port with --port", ExitCode.Error);
        }

        return await RunAsync(new(SignOnFlows.Loopback, port), (start, limit) => ReceiveAsync(listener, port, start, limit), cancel)
            .ConfigureAwait(false);
    }

    private static void OpenBrowser(string address)
    {
        try
        {
            if (!Console.IsErrorRedirected && Uri.TryCreate(address, UriKind.Absolute, out var url) && url.Scheme is "https" or "http")
            {
                Process.Start(new ProcessStartInfo(url.AbsoluteUri) { UseShellExecute = true })?.Dispose();
            }
        }
        catch (Win32Exception)
        {
            // The user opens the printed address instead.
        }
    }

    private static void Answer(HttpListenerResponse response, HttpStatusCode status, string text)
    {
        (response.StatusCode, response.ContentType, response.KeepAlive) = ((int)status, "text/plain; charset=utf-8", false);
        response.Close(Encoding.UTF8.GetBytes(text), willBlock: true);
    }

    private async Task<SignOnResult> RunAsync(
        SignOnStartBody body, Func<SignOnStart, CancellationToken, Task<SignOnResult>> wait, CancellationToken cancel)
    {
        var (start, _) = await client.SendAsync(SignOnCalls.Start(provider, body), cancel).ConfigureAwait(false);
        var code = start.UserCode is null ? " on this machine" : $", and confirm the code {TerminalText.Of(start.UserCode)}";
        await messages.WriteLineAsync($"Open this address in a browser{code}:\n  {TerminalText.Of(start.Url)}").ConfigureAwait(false);
        using var late = new CancellationTokenSource(TimeSpan.FromSeconds(Math.Clamp(start.ExpiresSeconds, 1, MaxWaitSeconds)), time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            return await wait(start, ended.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (late.IsCancellationRequested)
        {
            throw new CliException("the sign-in was not confirmed in time; run `fed login` again", ExitCode.Error);
        }
    }

    private async Task<SignOnResult> PollAsync(SignOnStart start, CancellationToken cancel)
    {
        var seconds = Math.Clamp(start.IntervalSeconds ?? DefaultIntervalSeconds, 1, MaxWaitSeconds);
        while (true)
        {
            await Task.Delay(TimeSpan.FromSeconds(seconds), time, cancel).ConfigureAwait(false);
            var result = await FinishAsync(new(SignOnFlows.Device, start.Secret), cancel).ConfigureAwait(false);
            if (result.Wait is null)
            {
                return result;
            }

            seconds += result.Wait == SignOnResult.SlowDown ? SlowDownSeconds : 0;
        }
    }

    private async Task<SignOnResult> ReceiveAsync(HttpListener listener, int port, SignOnStart start, CancellationToken cancel)
    {
        OpenBrowser(start.Url);
        while (true)
        {
            var call = await listener.GetContextAsync().WaitAsync(cancel).ConfigureAwait(false);
            var query = call.Request.QueryString;

            // Any web page can send a request here. It must neither sign the user in nor end the wait.
            if (call.Request.Url?.AbsolutePath != $"/callback/{provider}" || query["state"] != start.State)
            {
                Answer(call.Response, HttpStatusCode.NotFound, "fed is waiting for another sign-in.");
                continue;
            }

            try
            {
                if (query["error"] is { } error)
                {
                    var reason = TerminalText.Of(query["error_description"] ?? error);
                    throw new CliException($"{provider} has refused the sign-in: {reason}", ExitCode.Of((int)HttpStatusCode.Forbidden));
                }

                var result = await FinishAsync(new(SignOnFlows.Loopback, start.Secret, query["code"], port), cancel).ConfigureAwait(false);
                Answer(call.Response, HttpStatusCode.OK, "You are signed in. Close this tab, and return to the terminal.");
                return result;
            }
            catch (CliException e)
            {
                Answer(call.Response, HttpStatusCode.Forbidden, $"You are not signed in: {e.Message}");
                throw;
            }
        }
    }

    private async Task<SignOnResult> FinishAsync(SignOnFinishBody body, CancellationToken cancel) =>
        (await client.SendAsync(SignOnCalls.Finish(provider, body), cancel).ConfigureAwait(false)).Value;
}
