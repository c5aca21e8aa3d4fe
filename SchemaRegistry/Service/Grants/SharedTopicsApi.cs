using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Core.Subjects.Contracts;
using SchemaRegistry.Service.Http;

namespace SchemaRegistry.Service.Grants;

/// <summary>/shared-topics: where a shared topic conflicts with the tenant's own schemas. It need not be attached yet.</summary>
internal static class SharedTopicsApi
{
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
