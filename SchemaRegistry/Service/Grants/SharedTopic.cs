using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Service.State;

namespace SchemaRegistry.Service.Grants;

/// <summary>Another tenant's topic that a tenant reads.</summary>
/// <param name="Alias">The reader's name for it.</param>
/// <param name="IsHere">This region has the owner's schemas, or may get them. Otherwise their home answers.</param>
/// <param name="Authorization">The header with which this registry asks that home, where the reader may have no access.</param>
internal sealed record SharedTopic(string Owner, string Topic, string Alias, bool IsHere, string Authorization)
{
    private static readonly ConditionalWeakTable<RegistryImage, ConcurrentDictionary<(string, string), RegistryImage>> Views = [];

    /// <summary>The owner's subjects for the topic, by the names that the reader's serializers give them.</summary>
    public Dictionary<string, string> SubjectsIn(TenantRegistry owner) => TopicSchemas.NamesOf(owner.Image, owner.Ledger.Parser, Topic)
        .DistinctBy(static name => name.Subject).ToDictionary(name => Alias + name.Subject[Topic.Length..], static name => $"{name}");

    /// <summary>What the reader sees of the owner's registry now.</summary>
    public RegistryImage ViewOf(TenantRegistry owner)
    {
        var image = owner.Image;
        return Views.GetOrCreateValue(image).GetOrAdd((Topic, Alias), _ => TopicSchemas.Of(image, owner.Ledger.Parser, Topic, Alias));
    }
}
