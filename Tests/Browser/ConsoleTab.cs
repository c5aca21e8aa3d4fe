using System.Collections.Concurrent;
using Deque.AxeCore.Commons;
using Deque.AxeCore.Playwright;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace Tests.Browser;

/// <summary>A user's tab with the console. Dispose fails if a script has failed, if the content security policy has blocked something, or if a mistake was noted.</summary>
internal sealed class ConsoleTab : IAsyncDisposable
{
    /// <summary>It only ends a test that hangs. BROWSER_SECONDS makes a test fail sooner.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(TestSettings.Number("BROWSER_SECONDS", (int)Wait.Limit.TotalSeconds));

    private readonly ConcurrentQueue<string> _errors = new();

    public ConsoleTab(IPage page)
    {
        Page = page;
        page.SetDefaultTimeout((float)Limit.TotalMilliseconds);
        page.PageError += (_, error) => _errors.Enqueue(error);
        page.Console += (_, message) =>
        {
            if (message.Text.Contains("Content Security Policy", StringComparison.Ordinal))
            {
                _errors.Enqueue(message.Text);
            }
        };
    }

    public IPage Page { get; }

    public ILocator Main => Page.Locator("main");

    public ILocator Records => Page.Locator(".record");

    /// <summary>Opens an address, and returns the status of the answer.</summary>
    public async Task<int> GoAsync(string address) => (await Page.GotoAsync(address))!.Status;

    public async Task SignInAsync(string token)
    {
        await FillAsync("Operator's token", token);
        await PressAsync("Sign in");
        await Expect(Page.GetByRole(AriaRole.Button, new() { Name = "Sign out" })).ToBeVisibleAsync();
    }

    /// <summary>Gives the reason that an operator of the whole federation needs for a tenant's records.</summary>
    public async Task GiveReasonAsync()
    {
        await Page.GetByLabel("Why do you need them?").FillAsync("a test");
        await PressAsync("Open for 15 minutes");
        await Expect(Page.Locator(".reason")).ToHaveCountAsync(0);
    }

    public ILocator Field(string label) => Page.GetByLabel(label, new() { Exact = true });

    public Task FillAsync(string label, string text) => Field(label).FillAsync(text);

    public Task PressAsync(string button) => Main.GetByRole(AriaRole.Button, new() { Name = button, Exact = true }).ClickAsync();

    public async Task FollowAsync(string link)
    {
        var target = Main.GetByRole(AriaRole.Link, new() { Name = link, Exact = true }).First;
        var address = new Uri(new(Page.Url), await target.GetAttributeAsync("href")).AbsoluteUri;
        await target.ClickAsync();

        // Not WaitForURLAsync: on a busy machine, it can miss the load event, and then waits until its timeout.
        await Expect(Page).ToHaveURLAsync(address);
        await Wait.UntilAsync(() => Page.EvaluateAsync<bool>("document.readyState === 'complete'"), Limit, () => $"{link} does not load");
    }

    /// <summary>Opens a form, and then does the same as <see cref="SubmitAsync"/>.</summary>
    public async Task ChangeAsync(string link, string outcome)
    {
        await FollowAsync(link);
        await SubmitAsync(outcome);
    }

    /// <summary>Types the name if the form asks for one, makes the change, and checks its outcome.</summary>
    public async Task SubmitAsync(string outcome)
    {
        if (await Page.Locator(".confirm code").AllTextContentsAsync() is [var name])
        {
            await Page.Locator("#confirmation").FillAsync(name);
        }

        await Page.Locator("button[value=run]").ClickAsync();
        var shown = await Page.Locator("#change > :first-child [data-focus]").InnerTextAsync();

        // On a busy machine, the other region may be late. The tests wait for the effect.
        Assert.True(new[] { outcome, "not yet made in all regions" }.Any(shown.Contains), $"{Page.Url}: {shown}");
    }

    /// <summary>Waits until the page has a text.</summary>
    public Task SeeAsync(string text) => Expect(Page.Locator("body")).ToContainTextAsync(text);

    /// <summary>Waits until a change shows a command.</summary>
    public Task SeeCommandAsync(string command) => Expect(Page.Locator("#command")).ToHaveTextAsync(command);

    /// <summary>Notes the serious and critical violations that axe finds.</summary>
    /// <param name="rules">Only these; none: all.</param>
    public async Task CheckAccessibilityAsync(params string[] rules)
    {
        // Describing the elements that pass would take most of the time.
        var options = new AxeRunOptions { ResultTypes = [ResultType.Violations], RunOnly = rules.Length == 0 ? null : new() { Type = "rule", Values = [.. rules] } };
        foreach (var violation in (await Page.RunAxe(options)).Violations.Where(static violation => violation.Impact is "serious" or "critical"))
        {
            Note($"{violation.Id}: {string.Join("; ", violation.Nodes.Take(2).Select(static node => $"{node.Html} {node.Any.FirstOrDefault()?.Message}"))}");
        }
    }

    /// <summary>Notes a mistake of the page, and lets the test continue to find further ones.</summary>
    public void Note(string mistake) => _errors.Enqueue($"{Page.Url}\n  {mistake}");

    public async ValueTask DisposeAsync()
    {
        await Page.Context.CloseAsync();
        Assert.True(_errors.IsEmpty, string.Join('\n', _errors));
    }
}
