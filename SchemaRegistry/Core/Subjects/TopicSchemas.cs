using SchemaRegistry.Core.Subjects.Records;

namespace SchemaRegistry.Core.Subjects;

/// <summary>The part of a tenant's registry that the readers of one of its topics see. Pure.</summary>
internal static class TopicSchemas
{
    /// <summary>
    /// The topic's subjects and the versions that they refer to, with the owner's names and ids. Each of the topic's subjects has an alias
    /// with the reader's name for the topic.
    /// </summary>
    public static RegistryImage Of(RegistryImage owner, SchemaParser parser, string topic, string alias)
    {
        var names = NamesOf(owner, parser, topic);
        var view = RegistryImage.Empty;
        var waiting = new Queue<StoredSchema?>(names.SelectMany(name => owner.Subject(owner.Resolve(name))!.Versions.Values));
        while (waiting.TryDequeue(out var schema))
        {
            if (schema is not null && view.Schema(schema.Key) is null)
            {
                view = view.With(new SchemaRecord(schema.Subject, schema.Version, schema));
                RegistryImage.Targets(schema).Select(owner.Schema).ToList().ForEach(waiting.Enqueue);
            }
        }

        foreach (var name in names.DistinctBy(static name => name.Subject))
        {
            // An alias must not hide a subject that a schema refers to.
            if (alias + name.Subject[topic.Length..] is var own && !view.Subjects.ContainsKey(own))
            {
                view = view.With(new ConfigRecord(own, RegistryConfig.Empty with { Alias = owner.Resolve(name).ToString() }));
            }
        }

        return view;
    }

    /// <summary>The topic's subjects, those of the default context first.</summary>
    public static List<SubjectName> NamesOf(RegistryImage owner, SchemaParser parser, string topic) =>
        owner.Subjects.Keys.Union(owner.Configs.Keys).Select(SubjectName.Parse)
            .Where(name => IsOf(owner, parser, name, topic)).OrderByDescending(static name => name.IsInDefaultContext).ToList();

    /// <summary>The ids that name one schema in a view, and another one in the reader's default context.</summary>
    public static int[] CollidingIds(RegistryImage view, RegistryImage reader)
    {
        var own = reader.Context(SubjectName.DefaultContext);
        return
        [
            .. view.Subjects.Values.SelectMany(static subject => subject.Versions.Values)
                .Where(shared => own.Schema(shared.Id) is { } other && (other.Guid, other.Type) != (shared.Guid, shared.Type))
                .Select(static shared => shared.Id).Distinct().Order(),
        ];
    }

    /// <summary>The names of shared topics to which a subject would lead: its context, and what is before -key or -value.</summary>
    public static IEnumerable<string> AliasesIn(SubjectName name)
    {
        if (!name.IsInDefaultContext)
        {
            yield return name.Context[1..];
        }

        if (name.Subject.LastIndexOf('-') is > 0 and var dash && name.Subject.AsSpan(dash) is "-key" or "-value")
        {
            yield return name.Subject[..dash];
        }
    }

    /// <summary>The subjects of TopicNameStrategy and TopicRecordNameStrategy. orders-eu-value belongs to another topic.</summary>
    private static bool IsOf(RegistryImage owner, SchemaParser parser, SubjectName name, string topic)
    {
        if (!name.Subject.StartsWith(topic + '-', StringComparison.Ordinal) || owner.Subject(owner.Resolve(name)) is not { } subject)
        {
            return false;
        }

        var rest = name.Subject[(topic.Length + 1)..];
        try
        {
            return rest is "key" or "value" || parser.Parse(owner, subject.Versions[subject.HighestVersion]).Name == rest;
        }
        catch (RegistryException)
        {
            // An imported schema need not be valid.
            return false;
        }
    }
}
