using Microsoft.AspNetCore.Http;
using SchemaRegistry.Core.Keys;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Core.Subjects.Contracts;
using SchemaRegistry.Service.Api;
using SchemaRegistry.Service.Http;

namespace SchemaRegistry.Service.Keys;

/// <summary>
/// Requests for a further version of a DEK. After a failure, a serializer continues with its present version, and asks again for the next
/// field. So a failure has to be quick, and must not have a 5xx status: clients repeat those several times, with pauses.
/// </summary>
internal static class KeyRotation
{
    public static async ValueTask<bool> IsRequestedAsync(Call call)
    {
        using var body = await call.BodyAsync();
        return !call.Flag("rewrap") && RequestBodies.Read(body.RootElement, static json => ContractsJson.Number(json, "version") > 1);
    }

    /// <param name="create">Creates the key here, or forwards the request to the home.</param>
    public static async ValueTask<Answer> AnswerAsync(Call call, Func<ValueTask<Answer>> create)
    {
        if (call.Keys.IsHomeDown)
        {
            throw KeyErrors.RotationPostponed("the home of the tenant's schemas does not answer");
        }

        try
        {
            return await create() is { Status: < StatusCodes.Status500InternalServerError } answer
                ? answer
                : throw KeyErrors.RotationPostponed("the home of the tenant's schemas has not confirmed it");
        }
        catch (RegistryException failure) when (failure.Error.Status >= StatusCodes.Status500InternalServerError)
        {
            throw KeyErrors.RotationPostponed(failure.Error.Message);
        }
    }
}
