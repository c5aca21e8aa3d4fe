using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Core.Subjects.Contracts;
using SchemaRegistry.Service.Http;

namespace SchemaRegistry.Service.Api;

/// <summary>/config and /mode: settings of subjects, contexts and the whole registry.</summary>
internal static class SettingsApi
{
    /// <summary>
    /// The settings of exactly this scope, or with defaultToGlobal the effective ones. If the scope has no compatibility level, the answer has the effective
    /// level, because some clients fail without one. For the default context, the level defaults to the server's.
    /// </summary>
    public static ValueTask<Answer> Config(Call call)
    {
        var scope = Scope(call);
        var level = call.Registry.Ledger.Settings.DefaultLevel;
        var own = call.Image.OwnConfig(scope);
        var effective = call.Image.EffectiveConfig(scope, level);
        var config = call.Flag("defaultToGlobal") ? effective
            : IsDefaultContext(scope) ? (own ?? RegistryConfig.Empty) with { Level = own?.Level ?? level }
            : own is null ? throw new RegistryException(RegistryError.NoSubjectConfig(scope.ToString()))
            : own with { Level = effective.Level };
        return new(Answer.Object(writer => ConfigJson.Write(writer, config, ConfigJson.StoredLevel)));
    }

    public static async ValueTask<Answer> SetConfig(Call call)
    {
        var update = await RequestBodies.ConfigAsync(call);
        var (reply, offset) = await call.WriteAsync<RegistryReply.Settings>(new SetConfig(Scope(call).ToString(), update));

        // Returns the new settings in the format of a request.
        return Answer.Object(writer => ConfigJson.Write(writer, reply.Config, ConfigJson.RequestedLevel)) with { Offset = offset };
    }

    public static async ValueTask<Answer> ClearConfig(Call call)
    {
        var (reply, offset) = await call.WriteAsync<RegistryReply.Settings>(new ClearConfig(Scope(call).ToString()));
        return Answer.Object(writer => ConfigJson.Write(writer, reply.Config, ConfigJson.StoredLevel)) with { Offset = offset };
    }

    public static ValueTask<Answer> Mode(Call call)
    {
        var scope = Scope(call);
        var mode = call.Flag("defaultToGlobal") ? call.Image.EffectiveMode(scope)
            : call.Image.OwnMode(scope) ?? (IsDefaultContext(scope) ? RegistryMode.ReadWrite : default(RegistryMode?)) ?? throw new RegistryException(RegistryError.NoSubjectMode(scope.ToString()));
        return new(Of(mode));
    }

    public static async ValueTask<Answer> SetMode(Call call)
    {
        var mode = await RequestBodies.ModeAsync(call);
        var (reply, offset) = await call.WriteAsync<RegistryReply.ModeIs>(new SetMode(Scope(call).ToString(), mode, call.Flag("force")));

        // The answer repeats the request.
        return (mode is null ? Answer.Object(static writer => writer.WriteNull("mode"u8)) : Of(reply.Mode)) with { Offset = offset };
    }

    public static async ValueTask<Answer> ClearMode(Call call)
    {
        var (reply, offset) = await call.WriteAsync<RegistryReply.ModeIs>(new ClearMode(Scope(call).ToString(), call.Flag("recursive")));
        return Of(reply.Mode) with { Offset = offset };
    }

    public static ValueTask<Answer> Contexts(Call call)
    {
        var prefix = call.Query("contextPrefix") ?? "";
        return new(Answer.Texts(call.Page(call.Image.ContextNames.Where(name => name.StartsWith(prefix, StringComparison.Ordinal)))));
    }

    /// <summary>/settings: the subjects and contexts that have a config or a mode. No other list has those without schemas.</summary>
    public static ValueTask<Answer> Names(Call call)
    {
        var prefix = SubjectPrefix.Of(call);
        var names = call.Image.Configs.Keys.Union(call.Image.Modes.Keys).Select(SubjectName.Parse).Where(prefix.Matches)
            .ToLookup(name => name.IsContextOnly || call.MayRead(name.ToString()), static name => name.ToString());
        return new(Answer.Object(writer =>
        {
            writer.WriteStartArray("names");
            foreach (var name in names[true])
            {
                writer.WriteStringValue(name);
            }

            writer.WriteEndArray();
            writer.WriteNumber("hidden", names[false].Count());
        }));
    }

    public static async ValueTask<Answer> DeleteContext(Call call)
    {
        var (_, offset) = await call.WriteAsync<RegistryReply.Done>(new DeleteContext(RequestPath.ContextOf(call.Value(0))));
        return new Answer(204, default, offset);
    }

    /// <summary>What the path names: a subject, a context, or without either the default context.</summary>
    private static SubjectName Scope(Call call) => call.HasValues ? call.Subject() : new SubjectName(call.Context, "");

    private static bool IsDefaultContext(SubjectName scope) => scope is { IsContextOnly: true, IsInDefaultContext: true };

    private static Answer Of(RegistryMode mode) => Answer.Object(writer => writer.WriteString("mode"u8, mode.Name()));
}
