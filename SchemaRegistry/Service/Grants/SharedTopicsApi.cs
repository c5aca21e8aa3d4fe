using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Core.Subjects.Contracts;
using SchemaRegistry.Service.Http;

namespace SchemaRegistry.Service.Grants;

/// <summary>/shared-topics: where a shared topic conflicts with the tenant's own schemas. It need not be attached yet.</summary>
internal static class SharedTopicsApi
{
    /// <summary>/schema-ids: the ids of all contexts, for a comparison with those of another tenant.</summary>
    public static ValueTask<Answer> Ids(Call call)
    {
        var readable = call.Image.Contexts.Values.SelectMany(static context => context.Ids)
            .Where(id => id.Value.Any(version => call.MayRead(version.Subject)));
        return new(Answer.Object(writer =>
        {
            writer.WriteStartArray("ids"u8);
            Array.ForEach([.. readable.Select(static id => id.Key).Distinct().Order()], (int id) => writer.WriteNumberValue(id));
            writer.WriteEndArray();
        }));
    }

    public static async ValueTask<Answer> Conflicts(Call call)
    {
        var alias = call.Value(0);
        var hidden = call.Image.Subjects.Keys.Where(name => TopicSchemas.AliasesIn(SubjectName.Parse(name)).Contains(alias));
        var view = call.MayRead($"{alias}-value") ? await call.SharedViewOf(alias) : null;
        return Answer.Object(writer =>
        {
            ContractsJson.WriteTexts(writer, "hiddenSubjects", [.. call.Page(hidden.Where(call.MayRead))], evenEmpty: true);
            if (view is not null)
            {
                writer.WriteStartArray("collidingIds"u8);
                Array.ForEach(TopicSchemas.CollidingIds(view, call.Image), writer.WriteNumberValue);
                writer.WriteEndArray();
            }
        });
    }
}
