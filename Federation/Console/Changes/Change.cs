using Federation.WebConsole.Api;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Changes;

/// <summary>A change with the values of its form: how to make it, and the command that does the same.</summary>
/// <param name="Button">The label of the button that makes it.</param>
/// <param name="Back">The address of the page that it belongs to.</param>
internal sealed record Change(string Title, string Description, string Button, string Back)
{
    public required FedCommand Command { get; init; }

    /// <summary>Makes the change. Throws <see cref="ApiException"/>.</summary>
    public required Func<Task<Outcome>> Run { get; init; }

    /// <summary>Shows what the change would do; null if the API cannot say. A change with a confirmation shows it at once.</summary>
    public Func<Task<Outcome>>? Preview { get; init; }

    /// <summary>The name that the user has to type first; null if the change needs no confirmation.</summary>
    public string? Confirmation { get; init; }

    /// <summary>Whether an operator of some tenants would be refused.</summary>
    public bool IsOfFederation { get; init; }

    /// <summary>The address of a part that shows the progress while the change runs; null if there is none.</summary>
    public string? Progress { get; init; }
}

/// <summary>What a change has done.</summary>
public sealed record Outcome(string Headline)
{
    /// <summary>False if a part is not done, or not yet.</summary>
    public bool IsComplete { get; init; } = true;

    public IReadOnlyList<string> Notes { get; init; } = [];

    /// <summary>A table whose first row has the headings.</summary>
    public IReadOnlyList<string[]> Table { get; init; } = [];

    /// <summary>A new password, which is shown only this once.</summary>
    public IssuedCredential? Credential { get; init; }

    /// <summary>Where the user continues; null for the page that the change belongs to.</summary>
    public (string Label, string Address)? Next { get; init; }

    /// <param name="columns">The headings, separated by |.</param>
    internal Outcome WithTable<T>(string columns, IEnumerable<T> rows, Func<T, object?[]> cells) =>
        this with { Table = [columns.Split('|'), .. rows.Select(row => Array.ConvertAll(cells(row), static cell => $"{cell ?? "–"}"))] };

    /// <summary>The outcome of a change that may not have reached all regions.</summary>
    internal static Outcome Of<T>(Answer<T> answer, string headline, params IEnumerable<string?> notes) =>
        new(answer.IsComplete ? headline : "The change is stored, but not yet made in all regions") { IsComplete = answer.IsComplete, Notes = [.. answer.Notes, .. notes.OfType<string>()] };
}
