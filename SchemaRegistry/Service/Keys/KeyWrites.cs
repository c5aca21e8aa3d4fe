using System.Text.Json;
using Microsoft.AspNetCore.Http;
using SchemaRegistry.Core.Keys;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Core.Subjects.Contracts;
using SchemaRegistry.Service.Api;
using SchemaRegistry.Service.Http;
using SchemaRegistry.Service.Tenants;

namespace SchemaRegistry.Service.Keys;

/// <summary>The requests below /dek-registry that change keys. Only the home of the log answers them.</summary>
internal static class KeyWrites
{
    /// <summary>Serializers create the KEK that their rule names. They set no properties, which could name further keys.</summary>
    public static async ValueTask<Answer> CreateKek(Call call)
    {
        call.DemandOnSomeSubject(RegistryOperation.SubjectWrite, otherwise: RegistryOperation.GlobalCompatibilityWrite);
        using var body = await call.BodyAsync();
        var kek = RequestBodies.Read(body.RootElement, static json => ReadKek(ContractsJson.Text(json, "name") ?? "", json));
        if (!kek.KmsProperties.IsEmpty)
        {
            call.Demand(RegistryOperation.GlobalCompatibilityWrite, new(SubjectName.DefaultContext, ""));
        }

        return Written(call, await call.Keys.CreateAsync(kek, call.Http.RequestAborted));
    }

    /// <summary>Keeps the members that the body lacks, and removes those that are null.</summary>
    public static async ValueTask<Answer> UpdateKek(Call call)
    {
        using var body = await call.BodyAsync();
        var wanted = RequestBodies.Read(body.RootElement, json => ReadKek(call.Value(0), json));
        var (hasDoc, hasProperties) = (body.RootElement.TryGetProperty("doc", out _), body.RootElement.TryGetProperty("kmsProps", out _));
        var isRotated = RequestBodies.Read(body.RootElement, static json => ContractsJson.Flag(json, "secretsRotated") == true);
        var update = new UpdateKey(wanted.Id, kek => kek with
        {
            Doc = hasDoc ? wanted.Doc : kek.Doc,
            KmsProperties = hasProperties ? wanted.KmsProperties : kek.KmsProperties,
            ExposedSecrets = isRotated ? [] : kek.ExposedSecrets,
        });
        return Written(call, await call.Keys.UpdateAsync(update, call.Http.RequestAborted));
    }

    /// <summary>Older clients name the subject only in the body.</summary>
    public static async ValueTask<Answer> CreateDek(Call call)
    {
        using var body = await call.BodyAsync();
        var named = RequestBodies.Read(body.RootElement, static json => ContractsJson.Text(json, "subject"));
        var subject = call.ValueCount > 1 ? call.Subject(1) : SubjectName.ParseWithin(named ?? "", call.Context);
        call.Demand(RegistryOperation.SubjectWrite, subject);
        var dek = RequestBodies.Read(body.RootElement, json =>
        {
            var algorithm = ContractsJson.Text(json, "algorithm") ?? call.Query("algorithm");
            return KeyJson.Read(KeyId.OfDek(call.Value(0), subject.ToString(), algorithm, ContractsJson.Number(json, "version")), json);
        });

        var cancel = call.Http.RequestAborted;
        _ = await call.Keys.FindAsync(new(dek.Id.Kek), cancel) ?? throw KeyErrors.NotFound(new(dek.Id.Kek));
        if (!call.Flag("rewrap"))
        {
            return Written(call, await call.Keys.CreateAsync(dek, cancel));
        }

        // The registry cannot check that the new material wraps the same key. If it does not, the key is destroyed.
        call.Demand(RegistryOperation.SubjectDelete, subject);
        return Written(call, await call.Keys.UpdateAsync(new(dek.Id, key => key with { Material = dek.Material }), cancel));
    }

    public static async ValueTask<Answer> Delete(Call call)
    {
        var isPermanent = call.Flag("permanent");
        await call.Keys.DeleteAsync(new(KeyReads.IdOf(call, withDeleted: isPermanent), isPermanent), call.Http.RequestAborted);
        return new(StatusCodes.Status204NoContent, default, call.Registry.Applied - 1);
    }

    public static async ValueTask<Answer> Undelete(Call call)
    {
        var (_, offset) = await call.WriteAsync<RegistryReply.Done>(new UndeleteKeys(KeyReads.IdOf(call, withDeleted: true)));
        return new(StatusCodes.Status204NoContent, default, offset);
    }

    private static Answer Written(Call call, EncryptionKey key) => KeyReads.AnswerOf(key) with { Offset = call.Registry.Applied - 1 };

    private static EncryptionKey ReadKek(string name, JsonElement json) => ContractsJson.Flag(json, "shared") == true
        ? throw KeyErrors.Invalid("shared must be false, because this registry calls no key service. Give the clients access to it")
        : KeyJson.Read(new(name), json);
}
