namespace Federation.Core.Importing;

/// <summary>Something that an import leaves out, or that has another meaning afterwards.</summary>
/// <param name="Subjects">What it is about, such as "topic _schemas"; empty if it is about the whole cluster.</param>
/// <param name="Remedy">What the operator can do.</param>
public sealed record ImportNote(IReadOnlyList<string> Subjects, string Reason, string Remedy);

/// <summary>Collects the notes of one plan. Subjects with the same reason share a note.</summary>
internal sealed class ImportNotes
{
    private readonly List<(string? Subject, string Reason, string Remedy)> _notes = [];

    /// <param name="subject">Null if the note is about the whole cluster.</param>
    public void Add(string? subject, string reason, string remedy) => _notes.Add((subject, reason, remedy));

    public IReadOnlyList<ImportNote> ToList() =>
    [
        .. _notes.GroupBy(static note => (note.Reason, note.Remedy), static note => note.Subject).Select(static same =>
            new ImportNote([.. same.OfType<string>().Distinct().Order(StringComparer.Ordinal)], same.Key.Reason, same.Key.Remedy)),
    ];
}
